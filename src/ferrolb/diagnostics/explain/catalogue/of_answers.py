"""Findings that name no fault: they say that all is well, or that something is unknown."""

from __future__ import annotations

from ferrolb.diagnostics.explain.catalogue.entry import Entry, Kind
from ferrolb.diagnostics.report import Severity

WORKS = Entry(
    "works",
    Severity.OK,
    (),
    "{addresses}, {summary}; it is normal that ping fails",
    meaning=(
        'No fault was found. `explain` says that a Service "works" only after `--connect` has '
        'succeeded on a client. Otherwise it says that the Service "is announced".'
    ),
    is_good_news=True,
)
WORKS_WITH_PING = WORKS.variant("{addresses}, {summary}; it should answer ping")
WORKS_EXCEPT_PING = WORKS.variant("{addresses}, {summary}; but ping is not answered")
NO_FAULT = WORKS.variant("no fault found; traffic was not checked{caveats}")
CONNECTED = WORKS.variant(
    "no fault found; {connected} of {services} accepted a connection from here{caveats}"
)
CONNECTED_INSIDE = WORKS.variant(
    "no fault found, but clients were not checked: this is {insider}, so its connections test "
    "only a service proxy{caveats}"
)
NOT_ALL_SERVING = WORKS.variant("a failover to {nodes:some} would not work now{caveats}")
POOL_VALID = WORKS.variant("{usage}")
NODE_ANNOUNCES = WORKS.variant("it announces {counts}")
PEER_CONNECTED = WORKS.variant("the session is up on {count}")
SESSION_UP = WORKS.variant("session with {router} since {since}")

FREE = Entry(
    "free",
    Severity.OK,
    (Kind.POOL,),
    "it is free, in pool {pool:q}",
    meaning="The address is in a pool, and nothing uses it.",
)

NOT_FOUND = Entry(
    "notFound",
    Severity.UNKNOWN,
    (),
    "There is no {kind} {name:short}",
    meaning="The object does not exist, or the address is in no pool.",
    remedy="Check the name and the namespace.",
)
ADDRESS_UNKNOWN = NOT_FOUND.variant("it is in no pool")

NOT_READABLE = Entry(
    "notReadable",
    Severity.UNKNOWN,
    (),
    "the answer is not known: {why}",
    meaning="RBAC does not let you read a required object, or the object was never written.",
    remedy="Ask for [the troubleshooting roles](rbac.md#people).",
)
CAUSE_UNKNOWN = NOT_READABLE.variant("the cause is not known")
CLASS_UNKNOWN = NOT_READABLE.variant(
    "it has {has}, and it is not known which class the controller serves"
)
ANNOUNCER_UNKNOWN = NOT_READABLE.variant("it is not known whether a node announces it")
ELECTED_UNKNOWN = NOT_READABLE.variant(
    "it is not known whether the elected node {node} announces it"
)
ROUTES_UNKNOWN = NOT_READABLE.variant(
    "it is not known whether {node:some} announce it to a router",
    concerns=(Kind.NODE,),
    wants_logs=True,
)
ROUTES_MAY_BE_KEPT = NOT_READABLE.variant(
    "the speaker on {node:some} is being replaced; with graceful restart, routers keep its "
    "earlier routes for up to {seconds} s",
    "run this command again when the speaker is ready",
    concerns=(Kind.NODE,),
)
SESSION_NOT_REPORTED_YET = NOT_READABLE.variant(
    "the speaker has just started or resumed, and has not reported its session with {router} yet",
    "run this command again in a few seconds",
    concerns=(Kind.NODE, Kind.PEER),
)
SESSION_UNKNOWN = NOT_READABLE.variant(
    "the state of the session with {router} is not known; this speaker does not publish it"
)
NODE_UNKNOWN = NOT_READABLE.variant("it is not known what it announces")

NOT_EXAMINED = Entry(
    "notExamined",
    Severity.UNKNOWN,
    (),
    "the cause was not examined for {services}",
    meaning="`status` explains at most 300 Services.",
    remedy="Fix the reported Services first, or use `explain`.",
)
