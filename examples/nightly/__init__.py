"""Jobs on real data: a nightly report over the flights that left New York."""
