"""The environment for trying and testing FerroLB: API servers, lab, demo, image writer.

Nothing here runs in a cluster or is part of the image. Only `ferrolb.cli` may import it.
"""

from __future__ import annotations

from typing import Final

START_S: Final = 300.0
"""Seconds after which a program that neither answers nor ends is taken to hang.

It is no expectation: a start takes a few seconds on an idle machine, and over a minute on an
overloaded one. Whoever waits for a start notices at once if the program ends."""
