# SPDX-License-Identifier: MIT
"""Every control method says whether it comes after earlier saves (daemon/rpc/method.h)."""

import pathlib
import re

import pytest

from devices import SOURCE


@pytest.mark.no_mount
def each_method_declares_its_order():
    rows = []
    for path in pathlib.Path(SOURCE, "src/daemon").rglob("*.c"):
        for table in re.findall(r"(?s)struct method \w+\[\] = \{(.*?)\};", path.read_text()):
            rows += re.findall(r'\{"(\w+)",([^{}]*)\}', table)
    orders = {name: re.findall(r"\b(AT_ONCE|AFTER_SAVES|OWN_WAIT)\b", row) for name, row in rows}
    undeclared = [name for name, found in orders.items() if len(found) != 1]
    assert not undeclared, "give each one of the flags AT_ONCE, AFTER_SAVES and OWN_WAIT"
    assert orders["status"] == orders["why"] == ["AT_ONCE"]
