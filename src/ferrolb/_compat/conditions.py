"""Conditions of a ConfigurationState that no program writes any more."""

from __future__ import annotations

from ferrolb.decisions.config import Condition, ConditionReason, listing_condition


def handler_condition(condition_type: str) -> Condition:
    """Return the condition for a valid configuration that could not be applied."""
    message = "configuration error: general handler sync state error"
    return listing_condition(condition_type, ConditionReason.CONFIGURATION_ERROR, [message])


def unknown_condition(condition_type: str, message: str) -> Condition:
    """Return the condition for a configuration that could not be read at all."""
    return listing_condition(condition_type, ConditionReason.UNKNOWN_ERROR, [message])
