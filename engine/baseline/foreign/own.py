"""Gossip's own reports in JSON and JSON Lines, and the output of `gossip findings`.

Under the baseline's tenant key their hashes match directly. Under another key, such as a state folder's own, the secret
is identified by its place in a commit.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from gossip.engine.baseline.foreign.claims import Claim, mapping_of, number_of, place_of, plain_path, text_of

REASON = "left out for a report"
KIND = "gossip"
"""The digest kind for `Finding.secret_hash`."""


def findings(records: Iterable[object]) -> Iterator[Claim]:
    """The claims of a report's findings, or of a list of secrets with nested occurrences."""
    for record in map(mapping_of, records):
        hashed = text_of(record.get("secret_hash"))
        if hashed:
            places = record.get("occurrences")
            place = mapping_of(places[0]) if isinstance(places, list) and places else record
            path, line = plain_path(text_of(place.get("path"))), number_of(place.get("line"))
            rule, commit = text_of(record.get("rule_id")), text_of(place.get("commit"))
            yield Claim(
                f"{place_of(path, line, commit)} {rule}",
                text_of(record.get("reason")) or REASON,
                digests=((KIND, hashed),),
                path=path,
                line=line,
                commit=commit,
                rule=rule,
                problem="it was accepted until a date, and a baseline has no end" if record.get("until") else "",
            )
