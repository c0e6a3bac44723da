-- Renews the client's marker, if it has one.

if marker() > 0 then
  ignore_memory_limit(markers)
  renew_marker()
end
