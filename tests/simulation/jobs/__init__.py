"""The simulation of jobs: workers in several processes, on one job store, in virtual time."""
