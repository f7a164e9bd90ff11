"""Checks that this node serves: all the time, and during the rollout of a Service."""
