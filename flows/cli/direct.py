"""Runs ordinary command lines of `gossip hook` and `gossip scan` without click, whose import takes a tenth of a hook.

Only valid command lines in the usual spelling are accepted. Click handles all others, so it alone prints help and usage
errors. Both parsers are built from the same tables of options.
"""

from __future__ import annotations

import os
from functools import partial
from typing import TYPE_CHECKING, Any

from gossip.flows.process.tuning import settle_heap

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gossip.schemas.options import Option

_DIGITS_MAX = 18


def direct_command(args: Sequence[str]) -> Callable[[], int] | None:
    """Return a function that runs the command line and gives its exit code, or None if click must parse it."""
    if not args or args[0] not in {"hook", "scan"}:
        return None
    settle_heap()  # before modules and rules are loaded, which make many objects and no garbage
    return (_hook if args[0] == "hook" else _scan)(args[1:])


def _hook(args: Sequence[str]) -> Callable[[], int] | None:
    from gossip.flows.hooks.options import HOOK_OPTIONS, HOOK_TYPES, HookOptions

    found = parsed(args, HOOK_OPTIONS)
    # A file whose name looks like an option is refused by click's command.
    if found is None or any(word.startswith("-") and os.path.lexists(word) for word in args):
        return None
    words, values = found
    if not words or words[0] not in HOOK_TYPES:
        return None
    from gossip.flows.hooks.run import run_hook

    options = HookOptions(typed=frozenset(values), **values)
    if values:
        from gossip.flows.cli.idle import say_idle

        say_idle("hook", {name: HOOK_OPTIONS[name].flags for name in values}, vars(options) | {"kind": words[0]})
    return partial(run_hook, words[0], words[1:], options, dict(os.environ))


def _scan(args: Sequence[str]) -> Callable[[], int] | None:
    from gossip.flows.cli.scanning import SCAN_OPTIONS, scan_with

    found = parsed(args, SCAN_OPTIONS)
    # Click's command checks that this installation can run a shared scan.
    if found is None or "share" in found[1]:
        return None
    targets, values = found
    return partial(scan_with, targets=targets, typed=frozenset(values), **values)


def parsed(args: Sequence[str], options: Mapping[str, Option]) -> tuple[tuple[str, ...], dict[str, Any]] | None:
    """Return the positional arguments and the options that were typed, as click would. None means: ask click."""
    names = {flag: name for name, one in options.items() for flag in one.flags.replace("/", " ").split()}
    values: dict[str, Any] = {}
    repeated: dict[str, list[str]] = {}
    words, left = [], iter(args)
    for word in left:
        if not _is_flag(word):
            words.append(word)
            continue
        flag, equals, text = word.partition("=") if word.startswith("--") else (word, "", "")
        name = names.get(flag)
        if name is None:
            return None
        one = options[name]
        if isinstance(one.default, bool):
            value: Any = None if equals else not one.flags.endswith(f"/{flag}")
        else:
            value = _value(one, text if equals else next(left, ""))
        if value is None:
            return None
        if isinstance(one.default, tuple):
            repeated.setdefault(name, []).append(value)
        else:
            values[name] = value
    return tuple(words), values | {name: tuple(texts) for name, texts in repeated.items()}


def _is_flag(word: str) -> bool:
    return word.startswith("-") and word != "-"


def _value(one: Option, text: str) -> str | int | None:
    """Return the value that a text gives an option, or None if it is invalid or unusual."""
    if not text or _is_flag(text) or (one.choices and text not in one.choices):
        return None
    if one.bounds is None:
        return text
    if not (text.isascii() and text.isdigit() and len(text) <= _DIGITS_MAX):
        return None
    number, (least, most) = int(text), one.bounds
    return number if (least is None or number >= least) and (most is None or number <= most) else None
