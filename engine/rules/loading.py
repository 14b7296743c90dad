"""Options, warnings and other state that is shared while rule files are loaded."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeVar

from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet

T = TypeVar("T")


@dataclass
class Loading:
    """The state of loading one rule file and the files that it extends."""

    known: set[str] = field(default_factory=set)
    """Ids of all rules, disabled ones too."""
    renamed: dict[str, str] = field(default_factory=dict)
    """Current rule ids by their former ids."""
    left_out: frozenset[str] = frozenset()
    """Ids of rules that need not be understood, because they are disabled."""
    defaults: bool = False
    """The built-in rules are among those that were read."""
    problems: list[str] | None = None
    """If a list, the errors of faulty rules are added to it and those rules are left out. If None, they are raised."""
    notes: list[str] = field(default_factory=list)
    """Messages about parts of other tools' rules that have no counterpart here and are ignored."""
    warnings: list[str] = field(default_factory=list)
    """Messages about settings that were meant to have an effect but have none. A scan prints these too."""
    builtin: Callable[[], RuleSet] | None = None
    """Returns the built-in rules without reading their files."""
    checks: bool = True
    """Whether to translate other tools' checks, which takes as long as all the rest of loading."""

    def refuse(self, err: MisuseError) -> None:
        """Raise the error, or record it if problems are collected."""
        if self.problems is None:
            raise err
        self.problems.append(str(err))

    def each(self, read: Callable[..., T], items: Iterable[tuple[Any, ...]]) -> list[T]:
        """Return `read(*item)` for each item that is not refused. The first element of an item is a rule's table."""
        found = []
        for item in items:
            try:
                found.append(read(*item))
            except MisuseError as err:
                if str(item[0].get("id")) in self.left_out:
                    self.known.add(item[0]["id"])
                else:
                    self.refuse(err)
        return found
