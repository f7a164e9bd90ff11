"""Measures how often a program repeats a request."""

import pytest


def period_s(times):
    *_, before, last = sorted(set(times))
    return pytest.approx(last - before, rel=0.1)


def times_of(request, host):
    return [at for at, made in host.api.requests if made == request]
