# SPDX-License-Identifier: MIT
"""What happens on an ordinary day.  Each situation gets the computer that the user sits at."""

import pathlib
import re
import shlex
import signal

from .clock import MINUTE
from .computer import FOLDERS

SITUATIONS = []  # each as often as its weight
NIGHTLY = []
SAVES = {"in place": 'cat >"$1"', "with fsync": 'dd of="$1" bs=1M conv=fsync status=none',
         "by rename": 'cat >"$1.new" && { mv "$1.new" "$1" || exit 9; }'}


def situation(weight):
    def register(function):
        SITUATIONS.extend([function] * weight)
        return function
    return register


def nightly(function):
    """Register function(house) to run every evening."""
    NIGHTLY.append(function)
    return function


def new_path(house):
    directory = house.rng.choice(list(FOLDERS.values())) + house.rng.choice(["", "/photos"])
    return f"{directory}/file{next(house.numbers)}"


def save(house, computer, path, replaces=None, kilobytes=None):
    """Save new contents.  Only a computer in trouble may refuse them."""
    how = house.rng.choice(list(SAVES))
    data = house.judge.new_contents(path, kilobytes)
    # The user notices a folder that is not mounted.
    computer.shell('mountpoint -q "${1%%/*}" && mkdir -p "${1%/*}" && ' + SAVES[how], path,
                   typed=data, check=not computer.trouble)
    house.say(f"{computer.name} saves {path} ({len(data)}) {how} {computer.error.strip()}")
    if computer.code in (0, 9):
        house.judge.saved(computer, data, is_flushed=how == "with fsync")
    if not computer.code or how != "by rename":
        house.judge.released(replaces)


@situation(2)
def read_a_file(house, computer):
    """Return the path and token of the file, or None if it cannot be read at present."""
    judge = house.judge
    files = [(path, token) for path, token in computer.files().items()
             if token in judge.work and token not in judge.excused]
    if not files:
        return None
    path, token = house.rng.choice(files)
    output = computer.type(f"sha1sum {shlex.quote(path)}")
    if computer.code:
        return None
    for token, work in judge.work.items():  # another version may have arrived meanwhile
        if work.digest in output:
            return path, token
    return judge.fail(2, f"{computer.name} read contents of {path} that nobody saved")


@situation(4)
def add_files(house, computer, count=3):
    for _ in range(count):
        save(house, computer, new_path(house))


@situation(4)
def edit_a_file(house, computer):
    if seen := read_a_file(house, computer):
        save(house, computer, *seen)


@situation(1)
def edit_on_both_computers(house, computer):
    """While the laptop is away, this makes a conflict."""
    if not (seen := read_a_file(house, computer)):
        return
    path, token = seen
    for seat in house.seats(also_away=True):
        if house.judge.work[token].digest in seat.shell('sha1sum "$1"', path):
            save(house, seat, path, token)
            house.clock.run(1)


@situation(1)
def delete_a_file(house, computer):
    if seen := read_a_file(house, computer):
        computer.type(f"rm {shlex.quote(seen[0])}", check=not computer.trouble)
        house.judge.released(seen[1])


def trash(house, computer, path):
    """Return the tokens that the user has knowingly trashed, by path."""
    seen = {name: token for name, token in computer.files().items()
            if f"{name}/".startswith(f"{path}/")}
    computer.type(f"gio trash {shlex.quote(path)}", check=not computer.trouble)
    return {} if computer.code else seen


@situation(1)
def empty_the_trash(house, computer):
    for directory in FOLDERS.values():
        computer.type(f"rm -rf {directory}/.Trash-{computer.uid}/*/*", check=not computer.trouble)


@situation(2)
def trash_what_another_edits(house, computer):
    """The laptop is away meanwhile."""
    others = [seat for seat in house.seats(also_away=True) if seat is not computer]
    if not others or not (seen := read_a_file(house, others[0])):
        return
    for seat in house.seats():
        travel(house, seat)
    path, token = seen
    if path not in computer.files() or others[0].files().get(path) != token:
        return
    for trashed in trash(house, computer, re.sub("(?<=/photos)/.*", "", path)).values():
        house.judge.released(trashed)
    save(house, others[0], path, token)
    if house.rng.random() < 0.5:
        empty_the_trash(house, computer)


@situation(1)
def trash_and_put_back(house, computer):
    """The file stays wanted.  "gio trash --restore" would need a desktop session."""
    if computer.trouble or not (seen := read_a_file(house, computer)):
        return
    path = seen[0]
    top = f"{path.split('/')[0]}/.Trash-{computer.uid}"
    before = set(computer.shell('ls "$1/info"', top).splitlines())
    trash(house, computer, path)
    [info] = set(computer.shell('ls "$1/info"', top).splitlines()) - before
    house.clock.run(1)
    house.say(f"{computer.name} puts {path} back")
    computer.shell('mv -n "$1/files/${2%.trashinfo}" "$3" && rm "$1/info/$2"', top, info, path)


@situation(1)
def rename_a_file(house, computer):
    if paths := list(computer.files()):
        path = house.rng.choice(paths)
        computer.type(f"mv {shlex.quote(path)} {path.split('/')[0]}/file{next(house.numbers)}",
                      check=not computer.trouble)


@situation(3)
def travel(house, computer):
    if computer.kind != "laptop":
        return
    house.say(f"{computer.name} {'leaves' if computer.is_home else 'comes'} home")
    (computer.leave_home if computer.is_home else computer.come_home)()
    house.clock.run(MINUTE)


@situation(1)
def close_the_lid(house, computer):
    add_files(house, computer, 1)
    house.say(f"{computer.name} sleeps for three hours")
    computer.signal(signal.SIGSTOP)
    house.clock.jump(180 * MINUTE)
    house.clock.run(MINUTE)
    computer.signal(signal.SIGCONT)
    house.clock.run(MINUTE // 2)


@situation(1)
def log_out(house, computer):
    add_files(house, computer, 1)
    computer.type("peerfs daemon stop; peerfs daemon start", check=not computer.trouble)


def mirror(house, computer):
    """Run a backup job that takes no precautions.  Return true if it has succeeded."""
    backup = pathlib.Path(computer.home + "-run", "backup")  # on none of the disks that fail

    def tokens():
        return {path.stat().st_size for path in backup.rglob("*") if path.is_file()}

    before = tokens()
    computer.type(f"rsync -rt --chmod=u+rwx --delete {' '.join(FOLDERS.values())} {backup}")
    has_failed = computer.code != 0
    lost = (before - tokens()) & (house.judge.wanted - house.judge.excused)
    if lost and has_failed:  # rsync drops a renamed file even if it cannot read the new name
        lost -= set(computer.files().values())
    assert not lost, f"the backup has lost {house.judge.names(lost)}"
    return not has_failed


@nightly
def back_up(house):
    """Use a keeper.  On another computer, the reads would make copies that hide faults."""
    keepers = [c for c in house.running() if c.keeps]
    if not keepers:
        return
    computer = min(keepers, key=lambda c: c.kind == "nas")
    mirror(house, computer)  # it may fail, for example if the laptop has left with a new file
    if not house.victims:  # after an accident, a restart could hide a fault too
        computer.type("peerfs daemon stop", check=True)
        assert not mirror(house, computer), "the backup has succeeded after a logout"
        computer.type("peerfs daemon start", check=True)


@nightly
def write_back(house):
    """The kernel flushes its dirty pages, and sometimes needs the memory of the clean ones."""
    for computer in house.computers:
        if computer.is_on:
            computer.store_disk.flush()
            if house.rng.random() < 0.3:
                if computer.trouble and computer.trouble.on_disk is not None:
                    house.judge.before_power_cut(computer)  # the pages of a failed flush go too
                computer.reclaim_memory()
            house.judge.flushed(computer)
