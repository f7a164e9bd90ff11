"""`make soak`: pairs of events among simulated speakers, and among simulated `ferrolb vip`.

It tries one seed after the other on both. `--program vip --seed 7` shows what happened in one.
"""

import argparse
import sys
import time
from collections import Counter
from itertools import count

from tests.support import ownership_pairs, vip_world

PROGRAMS = {"speaker": ownership_pairs, "vip": vip_world}


def _say(*words, sep=" "):
    sys.stdout.write(sep.join(map(str, words)) + "\n")
    sys.stdout.flush()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=600.0)
    parser.add_argument("--program", choices=PROGRAMS, help="only this one")
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seed", type=int, help="run only this one, and show its moves")
    parser.add_argument("--speakers", type=int, help="instead, let nodes die among so many")
    options = parser.parse_args()
    if options.speakers:
        times = ownership_pairs.failover_times(options.speakers, deaths=5)
        _say("seconds from each death to the next frame:", *(f"{took:.3f}" for took in times))
        return 0 if len(times) == 5 and max(times) <= 0.5 else 1
    names = [options.program] if options.program else [*PROGRAMS]
    until, failed, done = time.monotonic() + options.seconds, Counter(), 0
    for seed in count(options.first) if options.seed is None else [options.seed]:
        done += 1
        for name in names:
            case, report = PROGRAMS[name].case_at(seed), None if options.seed is None else _say
            if faults := PROGRAMS[name].faults_of(case, report=report):
                failed[name] += 1
                _say(f"--program {name} --seed {seed}: {case}", *faults[:4], sep="\n  ")
        if time.monotonic() > until:
            break
    for name in names:
        _say(f"{name}: {done} pairs of events, {failed[name]} with faults")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
