"""Installs the chart on real nodes."""

from tests.nodes.conftest import IMAGE, wait_installed
from tests.support.installers import Helm

CHART = IMAGE.with_name("ferrolb-chart")
VALUES = {"fullnameOverride": "ferrolb"}
PROGRAMS = ("deployment/ferrolb-controller", "daemonset/ferrolb-speaker")


def helm(cluster, *arguments, values=None):
    """Run Helm, and wait until only the Pods that it asks for run."""
    Helm(kubeconfig=cluster.kubeconfig)(*arguments, values=values)
    wait_installed(cluster, PROGRAMS)
