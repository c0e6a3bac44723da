-- Removes the client's marker.

call('HDEL', markers, client)
call('ZREM', renewals, client)
call('UNLINK', sign_of_life)
