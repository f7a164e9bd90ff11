"""Saved Services whose Pods may not be reached."""

from tests.unit.diagnostics.explain.backends import HTTP, backend, web
from tests.unit.diagnostics.explain.request_steps import DB, WEB, probed

WRONG_NUMBER = [web(9999), backend(HTTP)]
SILENT_PODS = probed({"silent": [WEB], "answered": [DB]})
