"""The BFD process. Its standard input is a socket to the speaker."""

from __future__ import annotations

import gc
import socket
from contextlib import suppress

from ferrolb.platform.bfd.daemon import Daemon

if __name__ == "__main__":
    gc.freeze()
    with socket.socket(fileno=0) as channel, suppress(ConnectionError):
        Daemon(channel).run()
