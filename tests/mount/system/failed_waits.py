# SPDX-License-Identifier: MIT
"""A wait that fails says what it waited for, and which values it saw."""

import os

import pytest

from devices import eventually

pytestmark = pytest.mark.no_mount


def failure_of(check, **options):
    with pytest.raises(AssertionError) as caught:
        eventually(check, **{"seconds": 0} | options)
    return str(caught.value).split("\n  ")


def test_a_lambda_shows_its_text_and_operands():
    status, wanted = {"peers": ["nas"]}, 2
    first, *rest = failure_of(lambda: len(status["peers"]) == wanted, what="both peers")
    assert first.startswith("waited 0 s in vain for both peers: len(status['peers']) == wanted"
                            " at failed_waits.py:")
    assert rest == ["last result: False", "len(status['peers']) = 1", "wanted = 2"]


def test_lambdas_on_one_line_are_told_apart():
    checks = [lambda n=4: n < 3, lambda: all(len(name) > 2 for name in ("nas", "pi"))]
    assert failure_of(checks[0])[2:] == ["n = 4"]
    assert "len(name) = 2" in failure_of(checks[1])


def test_a_method_shows_the_values_of_its_statements():
    class Keeper:
        def status(self):
            return {"missing": 7}

        def is_complete(self):
            status = self.status()
            return not status["missing"]

    first, *rest = failure_of(Keeper().is_complete)
    assert "is_complete() at failed_waits.py:" in first
    assert rest[1:] == ["self.status() = {'missing': 7}", "status['missing'] = 7"]


def test_the_last_error_is_shown():
    assert "FileNotFoundError" in failure_of(lambda: os.listdir("/nonexistent"))[1]


def test_a_check_that_cannot_be_copied_still_fails_as_a_wait():
    looks = 0

    def count():
        nonlocal looks
        looks += 1

    assert failure_of(count)[1] == "last result: None"
    assert looks == 1


def test_a_developer_can_shorten_the_deadline(monkeypatch):
    monkeypatch.setenv("PEERFS_WAIT", "0")
    assert failure_of(lambda: False, seconds=10**6)[0].startswith("waited 0 s in vain")
