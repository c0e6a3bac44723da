"""Benchmarks of acemq and of comparable libraries: `make bench`, or `make bench-quick` for a first look.

A suite reports its targets. Most are ratios of two candidates, because absolute speed depends on the machine. The
candidates of a measure take turns within each round, in processes of their own. A target with a goal is met if the
median of all rounds meets it. `REPORT.md` has the method.
"""
