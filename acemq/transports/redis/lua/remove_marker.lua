-- Removes the client's marker.

call('HDEL', markers, client)
call('ZREM', renewals, client)
