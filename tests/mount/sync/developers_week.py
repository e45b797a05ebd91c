# SPDX-License-Identifier: MIT
"""A developer works on a desktop and a laptop with real tools.  Only CMake needs a rule."""

import os

import pytest

from adopting import put
from devices import eventually, read, write
from projects import PROJECTS, missing_tools, shell, start
from released import Released
from reports import conflict_paths, problems


def meet(*devices):
    for device in devices:
        device.run("wait", "--pushed")
    for device in devices:
        device.run("wait", "--pulled")


@pytest.mark.slow(25)
@pytest.mark.parametrize("nas_release", ["current", pytest.param("old", marks=pytest.mark.full)])
def a_week_leaves_one_conflict(make, tmp_path, nas_release):
    if missing_tools():
        pytest.skip("it needs " + ", ".join(missing_tools()))
    desktop, laptop = make("desktop"), make("laptop")
    nas = make("nas", Released) if nas_release == "old" else make("nas")
    desktop.create()
    laptop.join(desktop.invite())
    nas.run("join", desktop.invite(), nas.dir, "--keep")

    def run(device, name, command):
        return shell(command, device.path(name), str(tmp_path))

    put(desktop.dir, {".peerfsignore": b"/tool/build/\n"})
    for name, project in PROJECTS.items():
        start(project, desktop.path(name), str(tmp_path))
        run(desktop, name, project.build + "; git add -A; git commit -qm Start")
    put(desktop.dir, {"model/data/train.csv": b"1,2\n", "notes.md": b"Monday\n"})
    shell(f"git clone -q --no-local {desktop.path('tool')} upstream; cd upstream; "
          "echo '/* fixed */' >>main.c; git commit -qam Fix", str(tmp_path), str(tmp_path))
    run(desktop, "tool", f"git remote add origin {tmp_path}/upstream")
    meet(desktop, laptop, nas)
    laptop.run("fetch", laptop.dir)

    laptop.go_offline()
    write(laptop.path("cli/src/main.rs"), b"fn main() { println!(); }\n")
    run(laptop, "cli", "git commit -qam 'Print a line'")
    for device in laptop, desktop:
        run(device, "tool", "git pull -q --ff-only origin main")
        for name, project in PROJECTS.items():
            run(device, name, project.build + "; git status -s")
        write(device.path("notes.md"), f"Friday on the {device.name}\n".encode())
    laptop.run("resume")
    eventually(lambda: laptop.connected())
    meet(laptop, desktop, nas)

    for device in desktop, laptop, nas:
        eventually(lambda: [path[:6] for path in conflict_paths(device)] == ["/notes"])
    for name, project in PROJECTS.items():
        for output in project.outputs:
            assert not os.path.exists(nas.path(name, output))
            assert os.listdir(desktop.path(name, output)) and os.listdir(laptop.path(name, output))
        assert run(desktop, name, "git status -s") == run(laptop, name, "git status -s") == ""
    assert run(desktop, "cli", "git log -1 --format=%s") == "Print a line\n"
    assert read(nas.path("model/data/train.csv")) == b"1,2\n"
    assert not {p for p in problems(desktop) | problems(laptop) if p.startswith("ignore")}
