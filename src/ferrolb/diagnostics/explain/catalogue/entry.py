"""The types for a kind of diagnosed problem (`Entry`), and for one occurrence (`Finding`)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property
from string import Formatter
from typing import TYPE_CHECKING, cast, overload, override

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.remedy import Remedy
from ferrolb.diagnostics.report import Cause, Severity, advice, commented_out, name_some
from ferrolb.model import ObjectRef, quote, quote_short, quote_some

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping

    from ferrolb.model import JsonObject


class Kind(StrEnum):
    """A kind of object that a diagnosed problem (`Finding`) can be about.

    Each value is the name of the finding's template field that holds the names of such objects.
    """

    SERVICE = "service"
    POOL = "pool"
    LAYER2 = "layer2"
    """Stands for L2Advertisements: such a finding affects only Services announced on layer 2."""
    PEER = "peer"
    NODE = "node"
    CONTROLLER = "controller"
    OBJECT = "ref"
    """A configuration object of any kind, named like `BGPPeer/router`."""


type Path = Mapping[Kind, Collection[str]]
"""By kind, the names of the objects that a Service depends on, such as its pool and nodes."""


@dataclass(frozen=True, slots=True)
class ByHand:
    """A step of a finding's remedy that tells the user to edit a Kubernetes object.

    The finding's template field `ref` names the object, and `what` describes the change.
    """

    what: str


@dataclass(frozen=True, slots=True)
class ForNodes:
    """Like `ByHand`, for a change that suits only the nodes in the finding's value `split`.

    If other nodes use the object too, the step advises a second object instead.
    """

    what: str


@dataclass(frozen=True, slots=True)
class Split:
    """The nodes that an object selects, divided by whether a change suits them."""

    suited: Collection[str]
    others: Collection[str] = ()
    named_by: Collection[str] = ()
    """The BGPAdvertisements that would have to name a second BGPPeer too."""


@dataclass(frozen=True, slots=True)
class Look:
    """A step that prints the commands in the finding's value `fix`, which only read."""


@dataclass(frozen=True, slots=True)
class Harmless:
    """The claim that commands have no side effect, in the sense of `Remedy`, in any cluster."""

    because: str


@dataclass(frozen=True, slots=True)
class Run:
    """A step that prints the commands in the finding's value `fix`, which change the cluster.

    They are commented out below `side_effect`, unless that is `Harmless`. If `fix` is empty, the
    step `otherwise` is printed instead.
    """

    side_effect: str | Harmless
    otherwise: str | ByHand = ""


@dataclass(frozen=True, slots=True)
class Offer:
    """Like `Run`, for commands whose side effect depends on the cluster: `fix` is a `Remedy`."""

    otherwise: str | ByHand | ForNodes = ""
    value: str = "fix"
    """The name of the finding's value, for a second offer in one finding."""


type Step = str | ByHand | ForNodes | Look | Run | Offer
"""A step of a finding's remedy: a text of advice, an object to edit, or commands to run.

In a text, the placeholder `{or}` becomes "or " after an earlier step, and is empty otherwise.
"""


@dataclass(frozen=True, slots=True, eq=False)
class Entry:
    """One kind of finding. Call it with the values of its fields to report it.

    `text` and `do` are templates. Besides `{name}` there are `{name:q}` (quoted), `{name:short}`
    (quoted and cut), `{names:some}` (the first few) and `{names:qsome}` (those, quoted).
    """

    code: str
    """The identifier of this kind of finding; it is stable, so scripts can rely on it."""
    severity: Severity
    concerns: tuple[Kind, ...]
    """The kinds of objects that the finding is about; empty for the whole cluster."""
    text: str
    """The template for the finding's message: a clause that names the cause of the problem."""
    do: tuple[Step, ...] = ()
    meaning: str = field(kw_only=True)
    """The description of the code in docs/codes.md, where `remedy` is printed too."""
    remedy: str = field(kw_only=True, default="")
    impairs: bool = field(kw_only=True, default=False)
    """Whether this cluster-wide finding can harm the traffic of the Services that it concerns.

    Their diagnoses then show it as a warning instead of a remark.
    """
    is_fatal: bool = field(kw_only=True, default=False)
    """Whether it `impairs` them so that no client gets an answer, which makes it an error."""
    is_uncertain: bool = field(kw_only=True, default=False)
    """Whether the finding may be a false alarm.

    `ferrolb status` and `ferrolb preflight` then show it as unknown, and do not fail for it.
    """
    is_suspect: bool = field(kw_only=True, default=False)
    """Whether the finding is raised to a warning if `--connect` cannot reach the Service."""
    wants_logs: bool = field(kw_only=True, default=False)
    """Whether this finding has the controller's or speaker's log searched for its cause."""
    always_advises: bool = field(kw_only=True, default=False)
    """Whether its steps are printed even if it is not an answer's first finding."""
    is_good_news: bool = field(kw_only=True, default=False)
    """Whether it only says that something works, so that a short answer may omit it."""

    def variant(
        self,
        text: str,
        *do: Step,
        severity: Severity | None = None,
        concerns: tuple[Kind, ...] | None = None,
        is_uncertain: bool | None = None,
        wants_logs: bool | None = None,
    ) -> Entry:
        """Return a copy of this kind of finding with another message and other steps to fix it.

        The copy keeps the code, so both share one row in docs/codes.md.
        """
        return replace(
            self,
            text=text,
            do=do,
            severity=severity or self.severity,
            concerns=concerns or self.concerns,
            is_uncertain=self.is_uncertain if is_uncertain is None else is_uncertain,
            wants_logs=self.wants_logs if wants_logs is None else wants_logs,
        )

    def under(self, other: Entry) -> Entry:
        """Return a copy of this kind of finding with the code, meaning and remedy of `other`."""
        return replace(self, code=other.code, meaning=other.meaning, remedy=other.remedy)

    def __call__(self, *, causes: Collection[Cause] = (), **values: object) -> Finding:
        """Return a finding of this kind; `values` fill its templates and name its objects."""
        return self.with_values(values, causes)

    def with_values(self, values: Mapping[str, object], causes: Collection[Cause] = ()) -> Finding:
        """Return a finding of this kind, with its templates filled from a mapping.

        A value that only the steps use may be a function. It is called if they are printed.
        """
        return Finding(
            entry=self,
            text=_fill(self.text, values),
            severity=self.severity,
            do=_Advice(self.do, values),
            causes=tuple(causes),
            objects=frozenset(
                (kind, name) for kind in self.concerns for name in names_in(values.get(kind))
            ),
            values=values,
            begins_with_name=self.text.startswith(("{", "kube-", "rp_filter")),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """A detected problem or remark: a catalogue entry, filled in for specific objects."""

    entry: Entry
    text: str
    severity: Severity
    do: Sequence[str]
    """The remedy's lines. Reading them may simulate edits, so do it only to print them."""
    causes: tuple[Cause, ...]
    objects: frozenset[tuple[Kind, str]]
    values: Mapping[str, object]
    begins_with_name: bool
    """Whether the text begins with a name, which must not be capitalized."""

    @property
    def code(self) -> str:
        """The stable identifier of this kind of finding, as listed in docs/codes.md."""
        return self.entry.code

    def names(self, kind: Kind) -> list[str]:
        """Return the sorted names of the objects of one kind that the finding is about."""
        return sorted(name for object_kind, name in self.objects if object_kind is kind)

    def lies_on(self, path: Path) -> bool:
        """Return whether the finding affects a Service that depends on the objects in `path`.

        For example, a finding about pools and nodes does so if it names one of the pools and one of
        the nodes in `path`. If it names no node, any node in `path` matches; likewise for the other
        kinds.
        """
        return all(
            path.get(kind) and any(name in path[kind] for name in self.names(kind) or path[kind])
            for kind in self.entry.concerns
        )

    def rated(self, severity: Severity) -> Finding:
        """Return a copy of the finding with another severity."""
        return replace(self, severity=severity)

    def after(self, opening: str, *, is_name: bool = False) -> Finding:
        """Return a copy of the finding whose text begins with `opening`."""
        return replace(self, text=f"{opening} {self.text}", begins_with_name=is_name)

    def as_cause(self, subject: str = "also") -> Cause:
        """Return the finding as a detail line to print below a command's verdict."""
        do = tuple(self.do) if self.entry.always_advises else ()
        return Cause(subject, self.text, self.code, do, is_finding=not self.entry.is_good_news)

    def as_json(self) -> JsonObject:
        """Return the finding as an item of `findings` in the output of `-o json`."""
        return {
            "code": str(self.code),
            "severity": self.severity.value,
            "text": self.text,
            "do": [*self.do],
            "objects": [
                name if kind is Kind.OBJECT else f"{kind}/{name}"
                for kind, name in sorted(self.objects)
            ],
        }


class _Advice(Sequence[str]):
    """The lines of a finding's steps, computed on first use."""

    def __init__(self, steps: Sequence[Step], values: Mapping[str, object]) -> None:
        self._steps = steps
        self._values = values

    @cached_property
    def _lines(self) -> tuple[str, ...]:
        values = {name: each() if callable(each) else each for name, each in self._values.items()}
        fix = values.get("fix")
        gives_up = isinstance(fix, Remedy) and fix.is_concession
        lines: list[str] = []
        for step in sorted(self._steps, key=lambda step: gives_up and isinstance(step, Offer)):
            lines += _lines(step, {**values, "or": "or " if lines else ""})
        return tuple(lines)

    @overload
    def __getitem__(self, index: int) -> str: ...
    @overload
    def __getitem__(self, index: slice[int | None]) -> Sequence[str]: ...
    @override
    def __getitem__(self, index: int | slice[int | None]) -> str | Sequence[str]:
        return self._lines[index]

    @override
    def __len__(self) -> int:
        return len(self._lines)

    @override
    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Advice | tuple) and self._lines == tuple(other)

    @override
    def __hash__(self) -> int:
        return hash(self._lines)


def names_in(value: object) -> Iterator[str]:
    """Yield the object names in a finding's template value, which may be a list or set."""
    if isinstance(value, list | set | frozenset):
        for item in value:
            yield from names_in(item)
    elif isinstance(value, ObjectRef):
        yield f"{value.kind}/{value.name}"
    elif value:
        yield str(value)


class _Formatter(Formatter):
    @override
    def format_field(self, value: object, format_spec: str) -> str:
        if format_spec in {"some", "qsome"}:
            return (name_some if format_spec == "some" else quote_some)(_items(value))
        formats: dict[str, Callable[[str], str]] = {"": str, "q": quote, "short": quote_short}
        return formats[format_spec](str(value))


def _items(value: object) -> list[str]:
    """Return a template field's value, single or a collection, as a list of strings."""
    if isinstance(value, Iterable) and not isinstance(value, str):
        return list(map(str, value))
    return [str(value)]


def _fill(template: str, values: Mapping[str, object]) -> str:
    return _Formatter().vformat(template, (), values)


def _second_object(ref: ObjectRef, what: str, split: Split) -> tuple[str, ...]:
    suited, others = name_some(split.suited), name_some(split.others)
    second = f"for that, create a second {ref.kind} with nodeSelectors"
    if split.named_by:
        second += f", add it to the peers of BGPAdvertisement {name_some(split.named_by)}"
    return (
        advice(f"{what}, but only for {suited}: this {ref.kind} also serves {others}"),
        kubectl.edit(ref, f"{second}, and leave {suited} out of this one"),
    )


def _value_of(step: Run | Offer) -> str:
    return step.value if isinstance(step, Offer) else "fix"


def _lines(step: Step, values: Mapping[str, object]) -> tuple[str, ...]:
    match step:
        case ForNodes(what) if (split := cast("Split", values["split"])).others:
            return _second_object(cast("ObjectRef", values["ref"]), _fill(what, values), split)
        case ByHand(what) | ForNodes(what):
            return (kubectl.edit(cast("ObjectRef", values["ref"]), _fill(what, values)),)
        case Run(_, otherwise) | Offer(otherwise) if not values.get(_value_of(step)):
            return _lines(otherwise, values)
        case Look() | Run(Harmless()):
            return tuple(_items(values["fix"]))
        case Run(side_effect):
            return commented_out(_fill(str(side_effect), values), *_items(values["fix"]))
        case Offer():
            opening = "alternatively, this" if values["or"] else "this"
            return cast("Remedy", values[step.value]).lines(opening)
        case _:
            text = _fill(step, values)
            return (advice(text),) if text else ()
