"""Guards for programs that leave threads, tasks or uncommitted writes behind."""
