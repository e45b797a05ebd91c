# SPDX-License-Identifier: MIT
"""A git repository that was on two computers before peerfs, in different states."""

from .clock import MINUTE
from .computer import FOLDERS

TOP = next(iter(FOLDERS.values()))
COMMITS = {"desktop": ["first"], "laptop": ["first", "second"]}
COMMIT = ("GIT_COMMITTER_DATE=2020-01-01T00:00Z git -C \"$1\" -c user.name=u -c user.email=u@home "
          "commit -q --allow-empty --date=2020-01-01T00:00Z -m \"$2\"")


def prepare(house, computer):
    """Give a computer its copy, with work that is not committed."""
    if computer.name not in COMMITS:
        return
    computer.shell('git init -q --template= -b main "$1"', f"{TOP}/project", check=True)
    for subject in COMMITS[computer.name]:
        computer.shell(COMMIT, f"{TOP}/project", subject, check=True)
    data = house.judge.new_contents(f"{TOP}/project/draft")
    computer.shell('cat >"$1"', f"{TOP}/project/draft", typed=data, check=True)
    house.judge.saved(computer, data, is_flushed=True)


def check(house):
    """Rule 2: both repositories work everywhere, and have their own commits."""
    def find_violation():
        for computer in house.seats():
            for owner, name in ("desktop", "project"), ("laptop", "project (from laptop)"):
                log = computer.shell('cd "$1" && git fsck && git log --all --reverse --format=%s',
                                     f"{TOP}/{name}")
                if log.split() != COMMITS[owner]:
                    return f"{name} on {computer.name} has {log.split()}: {computer.error}"
        return None

    house.clock.run(MINUTE // 4)
    house.judge.insist(2, find_violation)
