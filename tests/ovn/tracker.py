"""Copies the balancers' connections from the userspace datapath into the kernel's conntrack."""

import re
import subprocess
import time

_ENTRY = re.compile(
    r"^tcp,orig=.src=(.*?),dst=(.*?),sport=(\d+),dport=80\),"
    r"reply=.src=(.*?),dst=(.*?),sport=8080,dport=(\d+)\),zone=(\d+).*=ESTABLISHED",
    re.MULTILINE,
)
_FLOW = (
    "-s {} -d {} --sport {} --dport 80 -r {} -q {} --reply-port-src 8080 --reply-port-dst {} -w {}"
)
_ADD = "-I --state ESTABLISHED -u SEEN_REPLY,ASSURED -t 9999"


def main() -> None:
    before: set[tuple[str, ...]] = set()
    while True:
        dump = ["ovs-appctl", "dpctl/dump-conntrack"]
        listed = subprocess.run(dump, capture_output=True, text=True, check=False).stdout
        found = set(_ENTRY.findall(listed))
        for verb, flows in (("-D", before - found), (_ADD, found - before)):
            for flow in flows:
                subprocess.run(
                    f"conntrack -p tcp {verb} {_FLOW.format(*flow)}".split(), check=False
                )
        before = found
        time.sleep(0.3)


if __name__ == "__main__":
    main()
