"""A pool, a Service and an interface with both IP families, for transcripts."""

from tests.programs.objects import IP, POOL, WEB, assigned, link, spec

DUAL_STACK = spec(POOL, addresses=[f"{IP}/32", "fd00::5/128"]) | assigned(WEB, IP, "fd00::5")
WITH_IPV6 = link("n1", "eth0", "10.0.9.1/16", "fd00::1/64")
