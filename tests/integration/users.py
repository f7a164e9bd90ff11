"""Runs commands as a user who has only some rights."""

from dataclasses import replace

import yaml


def as_user(cluster, name):
    config = yaml.safe_load(cluster.kubeconfig.read_text())
    config["users"][0]["user"]["as"] = name
    path = cluster.folder / f"as-{name.rpartition(':')[2]}"
    path.write_text(yaml.safe_dump(config))
    return replace(cluster, kubeconfig=path)
