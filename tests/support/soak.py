"""`make soak`: stories and pairs of events among simulated speakers, and pairs among `ferrolb vip`.

It tries one seed after the other on each. A failure prints the options that replay it.
"""

import argparse
import sys
import time
from collections import Counter
from functools import partial
from itertools import count

from tests.support import ownership_pairs, vip_world
from tests.support.ownership.generator import story_at
from tests.support.ownership.judge import faults_of
from tests.support.ownership.shrinker import shrink
from tests.support.ownership.story import parse_story


def _say(*words, sep=" "):
    sys.stdout.write(sep.join(map(str, words)) + "\n")
    sys.stdout.flush()


def _try_story(seed, report):
    story, lines = story_at(seed), []
    if report:
        report(story)
    for fault in faults_of(story, report=report):
        short = shrink(story, fault.invariant)
        lines += (each for each in faults_of(short) if each.invariant == fault.invariant)
        lines.append(f'  make soak STORY="{short}"')
    return lines


def _try_pair(program, seed, report):
    case = program.case_at(seed)
    faults = program.faults_of(case, report=report)
    return faults and [case, *faults[:4]]


PROGRAMS = {
    "stories": _try_story,
    "speaker": partial(_try_pair, ownership_pairs),
    "vip": partial(_try_pair, vip_world),
}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=600.0)
    parser.add_argument("--program", choices=PROGRAMS, help="only this one")
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seed", type=int, help="run only this one, and show its moves")
    parser.add_argument("--story", type=parse_story, help="instead, play this one")
    parser.add_argument("--speakers", type=int, help="instead, let nodes die among so many")
    options = parser.parse_args()
    if options.story:
        faults = faults_of(options.story, report=_say)
        _say(*faults or ["no fault"], sep="\n")
        return 1 if faults else 0
    if options.speakers:
        times = ownership_pairs.failover_times(options.speakers, deaths=5)
        _say("seconds from each death to the next frame:", *(f"{took:.3f}" for took in times))
        return 0 if len(times) == 5 and max(times) <= 0.5 else 1
    names = [options.program] if options.program else [*PROGRAMS]
    until, failed, done = time.monotonic() + options.seconds, Counter(), 0
    for seed in count(options.first) if options.seed is None else [options.seed]:
        done += 1
        for name in names:
            if lines := PROGRAMS[name](seed, None if options.seed is None else _say):
                failed[name] += 1
                _say(f"--program {name} --seed {seed}:", *lines, sep="\n  ")
        if time.monotonic() > until:
            break
    for name in names:
        _say(f"{name}: {done} seeds, {failed[name]} with faults")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
