# SPDX-License-Identifier: Apache-2.0
"""Compares a reply of FT.SEARCH, FT.AGGREGATE or FT.HYBRID with a recorded one, by the rules of the recordings."""
import json
import math
from itertools import groupby

DEFAULT_TOLERANCE = 0.00001


def pairs(words):
    return dict(zip(words[::2], words[1::2], strict=True))


def rows_of(command, reply):
    """The count, if it binds, and each row as a map of its columns."""
    name = command[0].upper()
    if name == "FT.HYBRID":
        frame = pairs(reply)
        return frame["total_results"], [pairs(row) for row in frame["results"]]
    count, *rest = reply
    if name == "FT.AGGREGATE":
        return None, [pairs(row) for row in rest]
    names = ["__key", *(["__score"] if "WITHSCORES" in (word.upper() for word in command) else [])]
    size = len(names) + any(isinstance(part, list) for part in rest)
    hits = (rest[at:at + size] for at in range(0, len(rest), size))
    return count, [dict(zip(names, hit, strict=False)) | pairs(hit[-1] if size > len(names) else []) for hit in hits]


def number_in(value):
    try:
        return float(value)
    except (TypeError, ValueError):
        return None


def json_in(text):
    try:
        return json.loads(text) if text[:1] in ("[", "{") else None
    except ValueError:
        return None


class Comparison:
    def __init__(self, case):
        self.case = case
        self.tolerance = case.get("tolerance", DEFAULT_TOLERANCE)

    def same_value(self, recorded, ours):
        if recorded == ours:
            return True
        if isinstance(recorded, list) or isinstance(ours, list):
            return isinstance(recorded, list) and isinstance(ours, list) and match(recorded, ours, self.same_value)
        if recorded in ("nan", "-nan"):
            return ours in ("nan", "-nan", None)
        if None not in (numbers := (number_in(recorded), number_in(ours))):
            return math.isclose(*numbers, rel_tol=self.tolerance, abs_tol=self.tolerance)
        return None not in (recorded, ours) and json_in(recorded) is not None and json_in(recorded) == json_in(ours)

    def same_row(self, recorded, ours):
        return recorded.keys() == ours.keys() and all(self.same_value(recorded[name], ours[name]) for name in ours)

    def same_tie(self, recorded, ours, is_cut):
        if not is_cut:
            return match(recorded, ours, self.same_row)
        by_key = {row.get("__key"): row for row in ours if "__key" in row}
        return all(self.same_row(row, by_key[row["__key"]]) for row in recorded if row.get("__key") in by_key)

    def agrees(self, reply):
        count, recorded = rows_of(self.case["command"], self.case["reply"])
        our_count, ours = rows_of(self.case["command"], reply)
        if count != our_count or len(recorded) != len(ours):
            return False
        order = self.case.get("order", [])
        if order == "all":
            return all(map(self.same_row, recorded, ours, strict=True))
        rows = list(zip(recorded, ours, strict=True))
        if not all(self.same_value(theirs.get(name), mine.get(name)) for theirs, mine in rows for name in order):
            return False
        ties = [list(tie) for _, tie in groupby(rows, lambda both: [self.rank(both[0].get(name)) for name in order])]
        cut = self.case.get("cut", [])
        return all(self.same_tie(*zip(*tie, strict=True),
                                 (at == 0 and "start" in cut) or (at == len(ties) - 1 and "end" in cut))
                   for at, tie in enumerate(ties))

    def rank(self, value):
        """Equal for values that tie."""
        number = number_in(value)
        return value if number is None else f"{number:.{-round(math.log10(self.tolerance))}g}"


def match(recorded, ours, same):
    """Whether the two lists are the same in some order."""
    left = list(ours)
    for one in recorded:
        at = next((at for at, other in enumerate(left) if same(one, other)), None)
        if at is None:
            return False
        del left[at]
    return not left
