"""A Django project with one model and one task. The environment variable `BENCH_TASK` chooses its backend."""
