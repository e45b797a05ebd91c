# SPDX-License-Identifier: MIT
"""A keeper or helper that has not heard of a revocation still serves the stolen device."""

import pytest

from delays import slow_down
from devices import eventually, helper
from findings import expect_problem, problems_in
from readiness import join

pytestmark = pytest.mark.devices


@helper
def problem(device):
    return problems_in(device.json("status")).get("unaware_member")


@helper
def stolen_while_nas_is_off(make, role="writer"):
    desk, nas, office, laptop = (make(name) for name in ("desk", "nas", "office", "laptop"))
    desk.run("create", "docs", desk.dir, "--keep")
    join(desk, nas, "--no-mount", *["--keep"] * (role == "writer"), role=role)
    for device in office, laptop:
        join(desk, device, device.dir, "--on-demand")
    eventually(lambda: desk.connected() == office.connected() == 3)
    laptop.stop()
    nas.stop()
    eventually(lambda: desk.connected() == office.connected() == 1)
    assert not problem(desk)
    desk.run("revoke", "laptop", "--yes")
    return desk, nas, office


@pytest.mark.slow(3)
@pytest.mark.parametrize("role", ["writer", "helper"])
def the_warning_lasts_until_the_member_has_heard(make, role):
    desk, nas, office = stolen_while_nas_is_off(make, role)
    warning = expect_problem(desk, "unaware_member")
    assert warning["severity"] == "warning"
    assert warning["text"].startswith("nas has not heard that laptop was revoked")
    assert "Keep this computer on until nas has connected." in desk.run("status")
    eventually(lambda: problem(office)["severity"] == "note")
    desk.stop()
    desk.start()
    assert problem(desk)

    desk.stop()  # The news, and the answer, pass through a third device.
    slow_down(nas, flush_ms=300)  # Its answer is still waiting for the disk when it stops.
    nas.run("daemon", "start")
    eventually(lambda: "former  laptop" in nas.run("devices"))
    nas.stop()
    desk.start()
    eventually(lambda: not problem(desk) and desk.connected() == 1)
    desk.run("role", "office", "reader")  # A later record does not bring the warning back.
    assert not problem(desk)


@pytest.mark.slow(2)
def a_member_that_is_gone_can_be_retired(make):
    desk, _, _ = stolen_while_nas_is_off(make)
    assert problem(desk)["fixes"][0]["command"] == "peerfs retire nas docs"
    desk.run("retire", "nas", "docs", "--force")
    assert not problem(desk)
