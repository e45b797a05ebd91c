# SPDX-License-Identifier: MIT
"""Random tidying and editing in a folder and in an old copy of it, which then joins.

Each seed has a directory of its own in one folder.  SEED is the first of them.
"""

import os
import pathlib
import random
import shutil

import pytest

from adopting import aside, contents, put, seal
from devices import FULL, helper, write
from freedesktop import TRASH, trash
from saving import save_by_rename

FIRST = int(os.environ.get("SEED", 1))
SEEDS = range(FIRST, FIRST + (200 if FULL else 20))
DIRS = "a", "a/b", "a/b/c", "d", "d/e", "f"


class Tidier:
    """Changes one seed's directory.  No name and no contents are used twice."""

    def __init__(self, device, top, rng):
        self.device, self.top, self.rng = device, device.path(top), rng
        self.displaced = set()  # the directories that were moved or removed, by their paths then

    def data(self):
        return self.rng.randbytes(self.rng.choice([40, 2000]))

    def entries(self, test):
        return sorted(str(path) for path in pathlib.Path(self.top).rglob("*") if test(path))

    def new_path(self, outside="\0"):
        dirs = [path for path in self.entries(os.path.isdir)
                if not (path + "/").startswith(outside + "/")]
        return f"{self.rng.choice([self.top, *dirs])}/{self.rng.getrandbits(40):x}"

    def step(self, actions):
        action = self.rng.choice(actions)
        paths = self.entries(os.path.isdir if action.endswith("dir") else os.path.isfile)
        if action == "create" or not paths:
            return write(self.new_path(), self.data())
        path = self.rng.choice(paths)
        if action.endswith("dir"):
            self.displaced.add(os.path.relpath(path, self.device.dir))
        {"edit": lambda: write(path, self.data()),
         "save": lambda: save_by_rename(path, self.data()),
         "move": lambda: os.rename(path, self.new_path(path)),
         "trash": lambda: trash(self.device, os.path.relpath(path, self.device.dir)),
         "delete": lambda: (shutil.rmtree if os.path.isdir(path) else os.unlink)(path),
         }[action.split()[0]]()


@helper
def outside_trash(device):
    return {path: data for path, data in contents(device.dir).items()
            if not path.startswith(TRASH)}


@helper
def restore_first_version(device, path):
    version = device.json("versions", device.path(path))["versions"][-1]
    device.run("restore", device.path(path), "--id", f"{version['inode']}:{version['version']}")


@pytest.mark.slow(5)
@pytest.mark.data_loss
def nothing_is_lost_and_nothing_unchanged_is_doubled(make):
    a, b = make("alpha"), make("beta")
    a.create()
    sides = [(Tidier(a, str(seed), rng), Tidier(b, str(seed), rng))
             for seed in SEEDS for rng in [random.Random(seed)]]
    start = {f"{seed}/{directory}/{n}": in_folder.data()
             for seed, (in_folder, _) in zip(SEEDS, sides) for directory in DIRS for n in range(2)}
    for device in a, b:
        put(device.dir, start)
    for turn in range(6):
        seal(a)
        for in_folder, in_copy in sides:
            in_folder.step(["create", "edit", "save", "move", "move", "delete", "trash",
                            "move dir", "move dir", "delete dir", "trash dir"])
            if turn < 2:
                in_copy.step(["create", "edit", "edit", "move", "delete", "move dir"])
    seal(a)
    folder, old_copy = outside_trash(a), contents(b.dir)
    unchanged = {path for path, data in old_copy.items() if start.get(path) == data}
    whole = {directory for in_folder, _ in sides for directory in in_folder.displaced
             if any(path.startswith(directory + "/") for path in old_copy.keys() - unchanged)}

    result = b.json("join", a.invite(), b.dir, "--adopt")["adopted"][0]
    joined = outside_trash(b)
    assert whole and all(result[key] for key in ("outdated", "brought_back", "renamed")), result
    assert joined.items() >= folder.items(), "the folder's own files have changed"
    added = {data for path, data in joined.items() if path not in folder}
    current, left_out = set(folder.values()), {}
    for path, data in old_copy.items():
        if any(path.startswith(directory + "/") for directory in whole):
            assert joined.get(path) == data, f"{path} is missing from a whole directory"
        elif path not in unchanged:
            assert data in added, f"{path} is new, but was left out"
        elif data in current:
            twin = joined.get(path) if path not in folder else joined.get(path + " (from beta)")
            assert twin != data, f"{path} is doubled"
        elif data not in added:
            left_out[path] = data
    assert left_out and len(joined) == len(folder) + result["copied"]

    b.run("mount", "docs", "--remove-originals", "--force")
    assert outside_trash(b) == joined and contents(aside(b)) == left_out
    for path, data in left_out.items():
        restore_first_version(b, path)
        assert data in contents(b.path(path.split("/")[0])).values(), f"{path} is lost"
