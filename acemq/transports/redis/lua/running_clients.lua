-- ARGV: …, a number of seconds. Returns the clients that have renewed their marker within that time.

return call('ZRANGEBYSCORE', renewals, server_time() - ARGV[2] * 1000, '+inf')
