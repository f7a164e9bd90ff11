"""Prints as JSON the addresses that were ever unreachable: `routes|answers FILE ADDRESS...`.

Runs on the lab's router or client. It creates FILE when it begins, and ends when that is gone.
"""

import json
import select
import socket
import struct
import subprocess
import sys
import time
from collections import Counter
from ipaddress import ip_address
from pathlib import Path

from ferrolb.sandbox.lab.judging.frames import question, read_frame

_ROUND_S = 0.1
_LAST_ANSWERS_S = 2.0
_ASKER = b"\x02\xfe\x00\x00\xee\x02"
"""No host has this address, so that no kernel takes part."""
_SENDERS = {"sender4": ip_address("10.99.0.253"), "sender6": ip_address("fe80::ed")}
_ALL_PROTOCOLS = 3
_SOL_PACKET = 263
_ADD_MEMBERSHIP = 1
_PROMISCUOUS = 1


def routes(flag, ips):
    """Return the addresses for which the kernel lacked a route in any round."""
    missing = set()
    while flag.exists():
        shown = subprocess.check_output(["ip", "route", "show", "table", "all"], text=True)
        missing |= set(ips).difference(shown.split())
        time.sleep(_ROUND_S)
    return missing


def answers(flag, ips):
    """Return the addresses with fewer answers than ARP or NDP requests."""
    questions = [question(ip_address(ip), mac=_ASKER, **_SENDERS) for ip in ips]
    answered = Counter()
    rounds = 0
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0) as sock:
        everything = struct.pack("iHH8x", socket.if_nametoindex("eth0"), _PROMISCUOUS, 0)
        sock.setsockopt(_SOL_PACKET, _ADD_MEMBERSHIP, everything)
        sock.bind(("eth0", _ALL_PROTOCOLS))
        while flag.exists():
            rounds += 1
            for frame in questions:
                sock.send(frame)
            answered.update(_listen(sock, _ROUND_S))
        answered.update(_listen(sock, _LAST_ANSWERS_S))
    return {ip for ip in ips if answered[ip] < rounds}


def _listen(sock, seconds):
    end = time.monotonic() + seconds
    while select.select([sock], [], [], max(end - time.monotonic(), 0))[0]:
        frame = sock.recv(128)
        if frame.startswith(_ASKER):
            yield from (str(seen.ip) for seen in read_frame(frame) if seen.kind.is_answer)


if __name__ == "__main__":
    what, path, *addresses = sys.argv[1:]
    Path(path).touch()
    watch = {"routes": routes, "answers": answers}[what]
    json.dump(sorted(watch(Path(path), addresses)), sys.stdout)
