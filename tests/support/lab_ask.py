"""Sends one frame and prints the frames that come in, a line each: HEX SECONDS ANSWERS.

Runs on the lab's client. Unlike `arping` and `ping` it waits for a second answer after the first.
The SECONDS begin when so many ANSWERS have come.
It is started hundreds of times, so it imports nothing of ours.
"""

import select
import socket
import struct
import sys
import time

_INTERFACE = "eth0"
_SOL_PACKET = 263
_ADD_MEMBERSHIP = 1
_PROMISCUOUS = 1
_RECEIVE_BUFFER_BYTES = 4 << 20
_GIVE_UP_S = 10.0


def main(question: str, window_s: str, answers: str) -> None:
    """Ask, and listen to the protocol of the question."""
    frame = bytes.fromhex(question)
    everything = struct.pack("iHH8x", socket.if_nametoindex(_INTERFACE), _PROMISCUOUS, 0)
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0) as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, _RECEIVE_BUFFER_BYTES)
        sock.setsockopt(_SOL_PACKET, _ADD_MEMBERSHIP, everything)
        sock.bind((_INTERFACE, int.from_bytes(frame[12:14])))
        sock.send(frame)
        frames = set()
        end = time.monotonic() + _GIVE_UP_S
        while sum(one[:6] == frame[6:12] for one in frames) < int(answers):
            left_s = end - time.monotonic()
            if left_s < 0 or not select.select([sock], [], [], left_s)[0]:
                break
            frames.add(sock.recv(128))
        time.sleep(float(window_s))  # no event says that no further node will answer
        while select.select([sock], [], [], 0)[0]:
            frames.add(sock.recv(128))
    sys.stdout.writelines(f"{one.hex()}\n" for one in frames)


if __name__ == "__main__":
    main(*sys.argv[1:])
