"""`make simulate`: checks new seeds until one fails, the time is over, or Ctrl-C is pressed."""

import argparse
import gc
import itertools
import secrets
import sys
import time
from math import inf

import acemq
from tests.simulation.catching_up import DrawnCatchUps
from tests.simulation.choosing import choose_again
from tests.simulation.disks_and_queues import DrawnDisksAndQueues
from tests.simulation.held_keys import DrawnHeldKeys
from tests.simulation.long_waits import DrawnLongWaits
from tests.simulation.outages import DrawnOutages
from tests.simulation.same_messages import DrawnSameMessages
from tests.simulation.search import AWS, JOBS, MESSAGES
from tests.simulation.ways import DrawnWays
from tests.simulation.workflows.comparison import DrawnWorkflows

PROGRESS_SECONDS = 60


def check_fixed_seeds(simulations):
    for simulation in simulations:
        for seed in simulation.fixed_seeds:
            if violations := simulation.violations_of_short(simulation.draw(seed)):
                print(f"--of {simulation.name} --seed {seed} breaks {violations[0]}")
                return 1
        print(f"{len(simulation.fixed_seeds)} fixed seeds of {simulation.name} passed with {acemq.__path__[0]}")
    return 0


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.simulation", description=__doc__)
    parser.add_argument("--minutes", type=float, default=inf, help="stop after this time (default: never)")
    parser.add_argument(
        "--of",
        choices=(
            "messages",
            "aws",
            "jobs",
            "workflows",
            "ways",
            "held",
            "same",
            "waits",
            "disks",
            "outages",
            "catch-ups",
        ),
        help="simulate only these (default: all in turn)",
    )
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--seed", type=int, help="check only this seed")
    which.add_argument("--first", type=int, default=secrets.randbelow(10**12), help="begin here (default: at random)")
    which.add_argument("--fixed", action="store_true", help="check the fixed seeds, without shrinking a failure")
    which.add_argument("--choose", action="store_true", help="choose the fixed seeds again, by coverage")
    options = parser.parse_args()

    gc.freeze()  # otherwise each full collection would look at all imported modules
    simulations = [each for each in (MESSAGES, AWS, JOBS) if options.of in (None, each.name)]
    if options.choose:
        return choose_again(simulations)
    if options.fixed:
        return check_fixed_seeds(simulations)
    if options.of in (None, DrawnWorkflows.name):  # Their fixed seeds are ordinary tests.
        simulations.append(DrawnWorkflows())
    if options.of in (None, DrawnWays.name):
        simulations.append(DrawnWays())
    if options.of in (None, DrawnHeldKeys.name):
        simulations.append(DrawnHeldKeys())
    if options.of in (None, DrawnCatchUps.name):
        simulations.append(DrawnCatchUps())
    if options.of in (None, DrawnSameMessages.name):
        simulations.append(DrawnSameMessages())
    if options.of in (None, DrawnLongWaits.name):
        simulations.append(DrawnLongWaits())
    if options.of in (None, DrawnDisksAndQueues.name):
        simulations.append(DrawnDisksAndQueues())
    if options.of in (None, DrawnOutages.name):
        simulations.append(DrawnOutages())
    seeds = itertools.count(options.first) if options.seed is None else [options.seed]
    first = options.first if options.seed is None else options.seed
    began = reported = time.monotonic()
    passed = 0

    def report():
        print(f"{passed:,} seeds from {first} on passed in {time.monotonic() - began:,.0f} s", flush=True)

    try:
        for seed in seeds:
            for simulation in simulations:
                if failure := simulation.failure_of(seed):
                    print(failure, end="\n\n")
                    return 1
            passed += 1
            gc.collect()  # runs switch the collector off, and their old tasks would slow `asyncio.all_tasks`
            if time.monotonic() - began >= options.minutes * 60:
                break
            if time.monotonic() - reported >= PROGRESS_SECONDS:
                reported = time.monotonic()
                report()
    except KeyboardInterrupt:
        pass
    finally:
        report()
    return 0


if __name__ == "__main__":
    sys.exit(main())
