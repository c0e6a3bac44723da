"""Request and reply: each request gets a reply, or an error within its time limit.

See fixtures/wire/CONTRACT.md section 9.
"""
