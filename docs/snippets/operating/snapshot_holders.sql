SELECT 'process ' || pid AS holder, usename AS role,
       greatest(age(backend_xmin), age(backend_xid)) AS age
  FROM pg_stat_activity
 WHERE pid <> pg_backend_pid() AND coalesce(backend_xmin, backend_xid) IS NOT NULL
UNION ALL
SELECT 'slot ' || slot_name, NULL, age(xmin) FROM pg_replication_slots WHERE xmin IS NOT NULL
UNION ALL
SELECT 'prepared ' || gid, owner, age(transaction) FROM pg_prepared_xacts
ORDER BY age DESC;
