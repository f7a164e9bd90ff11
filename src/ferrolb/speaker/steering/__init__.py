"""Steers new connections away from the Pods of a dead node, until Kubernetes removes them."""
