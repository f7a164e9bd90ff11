"""`make soak`: stories and pairs of events among simulated speakers, and pairs among `ferrolb vip`.

It tries one seed after the other on each. A failure prints the options that replay it.

A failing story is minimized first. A row of "Limits" in docs/protocols/failover.md may explain it.

    make soak STORY="n3 n5; service a fd00::107; reject kubelet n5 n3; at 0 killall n3"

`--harm` also prints the totals of the plain rule: FerroLB with its election replaced by MetalLB's.
Everything else is unchanged, including the forwarding check and the handling of maintenance and
failed interfaces.

`--plant` injects the bugs of `tests/support/ownership/planted.py` one at a time, and prints the
story that detects each.

The pairs are of these faults: crash, pause, restart, link loss and partition. For `ferrolb vip`,
the simulation adds shutdowns and failing API servers. Exactly one node in each network partition
must have the address, and the address must not move needlessly.
"""

import argparse
import sys
import time
from collections import Counter
from functools import partial
from itertools import count

from tests.support import ownership_pairs, vip_world
from tests.support.ownership import planted, stored
from tests.support.ownership.generator import night_at, story_at
from tests.support.ownership.judge import Trial, faults_of
from tests.support.ownership.run import WARM_UP_S, total
from tests.support.ownership.shrinker import shrink
from tests.support.ownership.story import parse_story


def _say(*words, sep=" "):
    sys.stdout.write(sep.join(map(str, words)) + "\n")
    sys.stdout.flush()


def _show(story):
    trial = Trial(story)
    for at, ip, old, new in trial.run.moves:
        _say(f"{at - WARM_UP_S:7.3f} {ip}: {old} -> {new}")
    _say(f"{story} => {stored.outcome(trial)}", *map(": ".join, trial.faults.items()), sep="\n")
    return bool(trial.faults)


def _shrunk(story, fault):
    return f'{fault}: make soak STORY="{shrink(story, fault)}"'


def _try_story(generate, seed, report):
    story = generate(seed)
    if report:
        _show(story)
    return [_shrunk(story, fault) for fault in faults_of(story)]


def _sum_harm(seeds, **sizes):
    ours, plain, failed = [], [], Counter()
    for seed in seeds:
        trial = Trial(story_at(seed, **sizes))
        ours.append(trial.harm)
        plain.append(trial.plain.harm)
        is_own = bool(trial.faults.keys() - trial.plain.faults.keys())
        failed.update(ours=bool(trial.faults), plain=bool(trial.plain.faults), own=is_own)
        if trial.faults:
            _say(f"{seed}{'' if is_own else ', as the plain rule'}: {stored.outcome(trial)}")
    _say(f"ours: {total(ours)}; {failed['ours']:d} fail, {failed['own']:d} unlike the plain rule")
    _say(f"plain rule: {total(plain)}; {failed['plain']:d} fail")
    return bool(failed["ours"])


def _plant(faults):
    found = 0
    for name, fault in faults.items():
        finding = planted.finding(fault)
        found += bool(finding)
        _say(f"{name}: {finding or 'NOT FOUND'}")
    _say(f"found {found} of {len(faults)}")
    return found < len(faults)


def _record():
    for name in ("generated", "exceptions"):
        _say("{}\n  before: {}\n  now:    {}".format(name, *stored.record(name)))


def _try_pair(program, seed, report):
    case = program.case_at(seed)
    faults = program.faults_of(case, report=report)
    return faults and [case, *faults[:4]]


PROGRAMS = {
    "stories": partial(_try_story, story_at),
    "nights": partial(_try_story, lambda seed: night_at(seed, faults=seed % 3)),
    "speaker": partial(_try_pair, ownership_pairs),
    "vip": partial(_try_pair, vip_world),
}


def _options():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("--seconds", type=float, default=600.0)
    parser.add_argument("--program", choices=PROGRAMS, help="only this one")
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seed", type=int, help="run only this one, and show its moves")
    parser.add_argument("--story", type=parse_story, help="instead, play this one")
    parser.add_argument("--speakers", type=int, help="instead, let nodes die among so many")
    parser.add_argument("--harm", type=int, help="instead, sum up the harm of so many stories")
    parser.add_argument("--events", type=int, help="with --harm: each story has so many")
    parser.add_argument("--nodes", type=int, help="with --harm: each story has so many")
    parser.add_argument("--plant", action="store_true", help="instead, seek the planted faults")
    parser.add_argument("--record", action="store_true", help="instead, store today's harm")
    return parser.parse_args()


def main():
    options = _options()
    if options.story:
        return _show(options.story)
    if options.harm:
        seeds = range(options.first, options.first + options.harm)
        return _sum_harm(seeds, events=options.events, nodes=options.nodes)
    if options.plant:
        return _plant(planted.FAULTS) | _plant(planted.REMOVALS)
    if options.record:
        return _record()
    if options.speakers:
        times = ownership_pairs.failover_times(options.speakers, deaths=5)
        _say("seconds from each death to the next frame:", *(f"{took:.3f}" for took in times))
        return 0 if len(times) == 5 and max(times) <= 0.5 else 1
    return _soak(options)


def _soak(options):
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
