"""The states of one connection to a peer, as a table (RFC 4271 section 8)."""

from __future__ import annotations

from enum import Enum, IntEnum, auto
from typing import Final


class State(IntEnum):
    """The session states of RFC 4271 section 8.2.2, numbered as in the BGP4 MIB (RFC 4273)."""

    IDLE = 1
    CONNECT = 2
    """A TCP connection is being opened."""
    ACTIVE = 3
    """The TCP connection has failed and will be retried; the peer may connect meanwhile."""
    OPEN_SENT = 4
    OPEN_CONFIRM = 5
    ESTABLISHED = 6


class Input(Enum):
    """The events of the state machine, with their numbers in RFC 4271 section 8.1."""

    START = auto()
    """A manual start, or an automatic one after the backoff (events 1, 3, 13)."""
    STOP = auto()
    """A manual or automatic stop, or a lost connection collision (events 2, 8, 23)."""
    RETRY_EXPIRED = auto()
    """The ConnectRetryTimer has expired (event 9)."""
    HOLD_EXPIRED = auto()
    """The HoldTimer has expired (event 10)."""
    TCP_UP = auto()
    """The TCP connection is established (events 16, 17)."""
    TCP_DOWN = auto()
    """The TCP connection has ended, or could not be opened (event 18)."""
    OPEN = auto()
    """A valid OPEN has arrived (event 19)."""
    ERROR = auto()
    """An invalid header, OPEN or UPDATE has arrived (events 21, 22, 28)."""
    NOTIFICATION = auto()
    """A NOTIFICATION has arrived (events 24, 25)."""
    KEEPALIVE = auto()
    """A KEEPALIVE has arrived (event 26)."""
    UPDATE = auto()
    """A valid UPDATE has arrived (event 27)."""
    ROUTE_REFRESH = auto()
    """A ROUTE-REFRESH has arrived (RFC 2918)."""


class Action(Enum):
    """A side effect of a transition of the BGP state machine, such as sending an OPEN."""

    DIAL = auto()
    SEND_OPEN = auto()
    SEND_KEEPALIVE = auto()
    NOTIFY = auto()
    """Send a NOTIFICATION with the reason for closing."""
    DROP = auto()
    """Close TCP."""


_I = Input
_S = State
_A = Action
_END: Final = (_S.IDLE, (_A.NOTIFY, _A.DROP))

TRANSITIONS: Final[dict[tuple[State, Input], tuple[State, tuple[Action, ...]]]] = {
    (_S.IDLE, _I.START): (_S.CONNECT, (_A.DIAL,)),
    (_S.CONNECT, _I.RETRY_EXPIRED): (_S.CONNECT, (_A.DROP, _A.DIAL)),
    (_S.CONNECT, _I.TCP_UP): (_S.OPEN_SENT, (_A.SEND_OPEN,)),
    (_S.CONNECT, _I.TCP_DOWN): (_S.ACTIVE, ()),
    (_S.CONNECT, _I.STOP): (_S.IDLE, (_A.DROP,)),
    (_S.ACTIVE, _I.RETRY_EXPIRED): (_S.CONNECT, (_A.DIAL,)),
    (_S.ACTIVE, _I.TCP_UP): (_S.OPEN_SENT, (_A.SEND_OPEN,)),
    (_S.ACTIVE, _I.STOP): (_S.IDLE, ()),
    (_S.OPEN_SENT, _I.OPEN): (_S.OPEN_CONFIRM, (_A.SEND_KEEPALIVE,)),
    (_S.OPEN_SENT, _I.TCP_DOWN): (_S.ACTIVE, ()),
    (_S.OPEN_CONFIRM, _I.KEEPALIVE): (_S.ESTABLISHED, ()),
    (_S.OPEN_CONFIRM, _I.TCP_DOWN): (_S.IDLE, ()),
    (_S.ESTABLISHED, _I.KEEPALIVE): (_S.ESTABLISHED, ()),
    (_S.ESTABLISHED, _I.UPDATE): (_S.ESTABLISHED, ()),
    (_S.ESTABLISHED, _I.ROUTE_REFRESH): (_S.ESTABLISHED, ()),
    (_S.ESTABLISHED, _I.TCP_DOWN): (_S.IDLE, ()),
} | {
    (state, event): (_S.IDLE, (_A.DROP,)) if event is _I.NOTIFICATION else _END
    for state in (_S.OPEN_SENT, _S.OPEN_CONFIRM, _S.ESTABLISHED)
    for event in (_I.STOP, _I.HOLD_EXPIRED, _I.ERROR, _I.NOTIFICATION)
}
"""The next state and the actions for each state and event. An unlisted message is an FSM error
(RFC 6608), which the connection passes in as `ERROR`; other unlisted events are ignored."""
