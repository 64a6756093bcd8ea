# SPDX-License-Identifier: Apache-2.0
"""Reads the subset of YAML that the files in deploy/ use. Standard library only.

Supported: block mappings and sequences, flow collections on one line, `>-`, anchors of mappings, `<<`, and
comments on their own lines. Every scalar is a string.
"""
import json
import re
from typing import Any

ENTRY = re.compile(r"([\w<./-]+):(?: +(.*))?")
FLOW_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[][{},:]|[^][{},:"\s]+')


def documents(text: str) -> list[Any]:
    found = []
    for part in re.split(r"^---\n", text, flags=re.M):
        lines = [(len(line) - len(line.lstrip()), line.strip()) for line in part.splitlines()
                 if line.strip() and not line.lstrip().startswith("#")]
        if lines:
            found.append(_block(lines, {}))
    return found


def _block(lines: list[tuple[int, str]], anchors: dict[str, Any]) -> Any:
    """`lines`: pairs of indentation and text."""
    indent = lines[0][0]
    assert all(depth >= indent for depth, _ in lines), f"bad indentation after {lines[0][1]}"
    starts = [i for i, (depth, _) in enumerate(lines) if depth == indent]
    items = [(lines[i][1], lines[i + 1:end]) for i, end in zip(starts, [*starts[1:], None], strict=True)]
    if all(head.startswith("- ") for head, _ in items):
        return [_block([(indent + 2, head[2:]), *body], anchors) if ENTRY.fullmatch(head[2:])
                else _value(head[2:], body, anchors) for head, body in items]
    mapping = {}
    for head, body in items:
        entry = ENTRY.fullmatch(head)
        assert entry and entry[1] not in mapping, f"unsupported YAML, or a duplicate key: {head}"
        mapping[entry[1]] = _value(entry[2] or "", body, anchors)
    return mapping.pop("<<", {}) | mapping


def _value(text: str, body: list[tuple[int, str]], anchors: dict[str, Any]) -> Any:
    if text == ">-":
        return " ".join(line for _, line in body)
    if re.fullmatch(r"&\S+", text):
        anchors[text[1:]] = _block(body, anchors)
        return anchors[text[1:]]
    if not text:
        return _block(body, anchors) if body else None
    assert not body and text[0] not in "'|>&!", f"unsupported YAML: {text}"
    if text[0] == "*":
        return anchors[text[1:]]
    if text[0] in '[{"':
        return json.loads("".join(token if token[0] in '[]{},:"' else json.dumps(token)
                                  for token in FLOW_TOKEN.findall(text)))
    return text
