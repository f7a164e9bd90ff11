"""Announces Services' addresses by BGP, with the speaker's own sessions or through frr-k8s."""
