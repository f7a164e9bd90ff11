"""When the controller on c1 has sent which request."""

from itertools import pairwise

from ferrolb.platform.kube import UnreachableError

OUTAGE = "connection reset"


def outage():
    return UnreachableError(OUTAGE)


def times_of(request, cluster):
    return [at for at, made in cluster["c1"].api.requests if made == request]


def pauses_between(request, cluster):
    return [round(later - at, 2) for at, later in pairwise(times_of(request, cluster))]
