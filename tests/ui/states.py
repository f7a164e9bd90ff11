"""Records every state that the view Status shows, however briefly."""

from typing import NamedTuple

_RECORD = """() => {
  const text = (what) => document.querySelector(what)?.innerText.replace(/\\s+/g, " ") ?? "";
  const note = () => window.states.push([
    document.querySelector("h1 .icon").classList[1],
    text("h1"), text("#states dd"), text("#problems"),
  ]);
  window.states = [];
  note();
  const changes = {subtree: true, childList: true, characterData: true, attributes: true};
  new MutationObserver(note).observe(document.body, changes);
}"""


class State(NamedTuple):
    tone: str
    headline: str
    services: str
    findings: str


def record(page):
    page.evaluate(_RECORD)


def recorded(page):
    """Return the distinct states since `record`, in order."""
    states = page.evaluate("() => window.states")
    return [*dict.fromkeys(State(*map(str.strip, state)) for state in states)]
