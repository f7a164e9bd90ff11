"""Reads the gossip's timing and key from the speaker's flags and files."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net import (
    aes_gcm,
)
from ferrolb.platform.runtime import StartupError
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.gossip import (
    KEY_BYTES,
    LAN,
    OLD_KEY_BYTES,
    WAN,
    Keyring,
    SettingsError,
    derive_key,
    hashed_key,
    parse_settings,
)
from ferrolb.speaker.files import read_secret, read_tuning
from ferrolb.speaker.options import DEFAULT_FAILOVER_PROFILE, FailoverProfile

if TYPE_CHECKING:
    from ferrolb.protocols.gossip import GossipSettings
    from ferrolb.speaker.options import GossipOptions

_NONCE_BYTES: Final = 12


def uses_fast_failover(gossip: GossipOptions, settings: GossipSettings) -> bool:
    """Return whether to use fast failover, according to `--failover-profile`.

    Without that flag, it is used unless the memberlist settings were customized. It is always off
    if `UDPBufferSize` is below the default.
    """
    profile = gossip.failover_profile
    if profile is None:
        profile = DEFAULT_FAILOVER_PROFILE if settings == LAN else FailoverProfile.METALLB
    if profile is FailoverProfile.FAST and settings.udp_buffer_size < LAN.udp_buffer_size:
        get_logger().warning(f"fast failover is off: it needs UDPBufferSize {LAN.udp_buffer_size}")
        return False
    return profile is FailoverProfile.FAST


def read_settings(gossip: GossipOptions) -> GossipSettings:
    """Return the tuning file's settings, or else memberlist's for a LAN or WAN."""
    tuning = read_tuning(gossip.tuning_file)
    if tuning is None:
        return WAN if gossip.is_wan else LAN
    try:
        return parse_settings(tuning)
    except SettingsError as error:
        raise StartupError(f"{gossip.tuning_file}: {error}") from error


def secret_of(gossip: GossipOptions) -> bytes:
    """Return the memberlist secret; empty if there is none."""
    return gossip.secret if gossip.secret_folder is None else read_secret(gossip.secret_folder)


def keyring_of(gossip: GossipOptions, secret: bytes) -> Keyring | None:
    """Return the keys that the memberlist secret yields; None, with a warning, without one."""
    key_bytes = OLD_KEY_BYTES if gossip.secret_folder is None else KEY_BYTES
    if not secret:
        get_logger().warning("the gossip is not encrypted: no memberlist secret is given")
        return None
    return Keyring(
        [derive_key(secret, key_bytes)],
        aead=aes_gcm,
        nonce=lambda: os.urandom(_NONCE_BYTES),
        alternative=hashed_key(secret),
    )
