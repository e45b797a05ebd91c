# SPDX-License-Identifier: MIT
"""The saved work, and the three rules.

1. When status says safe and no accident has happened in the last day, any one disk may be
   destroyed and the page caches dropped, and every shared file can still be read.  An unreachable
   device counts for seven days, and a bad sector is a fresh accident until it has been scrubbed.
2. Shared work that no user knowingly replaced or deleted is visible, unless every disk that had it
   was destroyed, or a power cut came before its flush.
3. While copying has stopped, the devices that people sit at name the device and the cause.

Each save has a size of its own, which is its token.  So the judge can follow it through renames and
conflict copies without reading it, which would copy or repair it.  Contents are compared at the
end.  For the exceptions of rule 2, "peerfs ls" says just before an accident which disks have a
file.  The judge then expects the file from each surviving disk that claimed it.
"""

import collections
import hashlib
import re

from .clock import DAY, MINUTE
from .computer import FOLDERS, NO_TRASH

SCRUBBED_AFTER = 32 * DAY
FILES_IN_A_SECTOR = 2  # each file is larger than a sector
Work = collections.namedtuple("Work", "path digest")
BadSector = collections.namedtuple("BadSector", "computer time tokens")


def local_tokens(computer, directory):
    """Yield the tokens that a computer claims to store.  Raise KeyError if it cannot say."""
    for entry in computer.query("ls", directory)["entries"]:
        if entry["name"] == ".git":  # it has no tokens, and many directories
            continue
        if entry["type"] == "dir":
            yield from local_tokens(computer, f"{directory}/{entry['name']}")
        elif entry["state"] == "local":
            yield entry["size"]


class Judge:
    def __init__(self, house):
        self.house, self.clock = house, house.clock
        self.work = {}  # everything that was ever saved, by token
        self.wanted = set()  # not knowingly replaced or deleted
        self.excused = set()  # rule 2 allows their loss
        self.stored = collections.defaultdict(set)  # by computer, when it could last be asked
        self.unflushed = collections.defaultdict(set)  # by author
        self.bad_sectors = []
        self.calm_from = 0  # the time from which rule 1 applies

    # What has happened.

    def new_contents(self, path, kilobytes=None):
        """Return the contents for a save.  They are too large to travel with the file's name."""
        rng = self.house.rng
        data = rng.randbytes((kilobytes or rng.choice([5, 5, 20, 90, 300])) * 1000 + len(self.work))
        self.work[len(data)] = Work(path, hashlib.sha1(data).hexdigest())
        return data

    def saved(self, computer, data, is_flushed=False):
        for tokens in (self.wanted, self.stored[computer]):
            tokens.add(len(data))
        if not is_flushed:
            self.unflushed[computer].add(len(data))

    def released(self, token):
        self.wanted.discard(token)

    def flushed(self, computer):
        if not computer.trouble:
            self.unflushed[computer].clear()

    def accident(self, fresh_for=DAY):
        self.calm_from = max(self.calm_from, self.clock.now + fresh_for)

    def before_power_cut(self, computer):
        self.survey()
        self.excused |= self.unflushed.pop(computer, set()) - self.stored_without(computer)

    def before_destruction(self, computer):
        self.survey()
        self.excused |= self.stored[computer] - self.stored_without(computer)

    def before_bad_sector(self, computer):
        self.survey()
        self.accident(SCRUBBED_AFTER)
        self.bad_sectors.append(BadSector(computer, self.clock.now, set(self.stored[computer])))

    # Where the files are.

    def survey(self):
        for computer in self.house.running():
            try:
                self.stored[computer] = {token for directory in FOLDERS.values()
                                         for token in local_tokens(computer, directory)}
            except KeyError:
                pass

    def stored_without(self, computer, only_keepers=False):
        """Return the tokens on the disks of the other computers."""
        tokens = set()
        for other in self.house.surviving():
            if other is not computer and (other.keeps or not only_keepers):
                on_disk = other.trouble.on_disk if other.trouble else None
                tokens |= self.stored[other] if on_disk is None else self.stored[other] & on_disk
        return tokens

    def names(self, tokens):
        return ", ".join(f"{self.work[token].path} ({token})" for token in sorted(tokens))

    def fail(self, rule, text):
        for computer in self.house.computers:
            if computer.is_on:
                print(computer.type("peerfs status"))
        raise AssertionError(f"rule {rule}: {text}")

    def insist(self, rule, find_violation):
        """Give peerfs a quarter of an hour to meet a rule."""
        for _ in range(5):
            if not (violation := find_violation()):
                return
            self.clock.jump(3 * MINUTE)
            self.clock.run(MINUTE // 2)
        self.fail(rule, violation)

    # The rules.

    def promised(self):
        """Return the tokens that rule 1 covers now."""
        tokens = set()
        for computer in self.house.seats() if self.clock.now >= self.calm_from else []:
            safe = [FOLDERS[f["name"]] for f in computer.query("status").get("folders", [])
                    if f.get("safety", {}).get("safe")]
            if safe:
                tokens |= {token for path, token in computer.files().items()
                           if path.split("/")[0] in safe}
        return tokens & self.wanted

    def weak_spot(self, promised):
        """Return a computer whose loss seems to break rule 1, or None."""
        return next((c for c in self.house.surviving() if promised - self.stored_without(c)), None)

    def check_recovery(self):
        """Check that following the advice leads back to "safe", or rule 1 would test nothing."""
        in_doubt = self.excused.union(*(sector.tokens for sector in self.bad_sectors))
        if sum(c.keeps for c in self.house.computers) < 2 or in_doubt & self.wanted:
            return
        self.insist(1, lambda: not self.promised() and "the folder does not become safe again")
        for seat in self.house.seats():
            status = seat.shell("peerfs status")
            assert "error:" not in status, f"no advice ends an error on {seat.name}:\n{status}"

    def check_files(self, promised):
        """Read every file on every computer, for rules 1 and 2."""
        for computer in self.house.running():
            output = computer.shell(f'find "$@" {NO_TRASH} -type f -exec sha1sum {{}} +',
                                    *FOLDERS.values())
            missing = {token for token in self.wanted if self.work[token].digest not in output}
            print(computer.error, end="")
            if missing & promised:
                self.fail(1, f"status said safe, but {computer.name} cannot read "
                          + self.names(missing & promised))
            missing -= self.excused
            for sector in self.bad_sectors:
                only_there = sector.tokens - self.stored_without(sector.computer, only_keepers=True)
                missing -= set(sorted(missing & only_there)[:FILES_IN_A_SECTOR])
            if missing:
                self.fail(2, f"{computer.name} cannot read {self.names(missing)}")

    def has_stopped_copying(self, keeper):
        sources = [c for c in self.house.running() if c.is_home and not c.trouble]
        offered = set().union(*(self.stored[c] for c in sources)) & self.wanted - self.excused
        offered = offered.difference(*(sector.tokens for sector in self.bad_sectors))
        return keeper.is_lost or offered - self.stored[keeper]

    def unreported_stop(self):
        """Describe a violation of rule 3, or return None."""
        self.survey()
        for keeper in [c for c in self.house.computers if c.keeps and self.has_stopped_copying(c)]:
            if not keeper.trouble:
                return f"{keeper.name} does not copy {self.names(self.has_stopped_copying(keeper))}"
            cause = keeper.trouble.cause if keeper.is_on else "not connected|offline|reachable"
            for seat in self.house.seats():
                if seat.trouble and seat is not keeper:
                    continue  # its own trouble comes first
                name = "" if seat is keeper else keeper.name
                lines = (seat.shell("peerfs status") + seat.error).splitlines()
                if not any(re.search(rf"\b{name}\b", s) and re.search(cause, s) for s in lines):
                    return f"{seat.name} does not say that {keeper.name} {keeper.trouble.text}"
        return None

    def check_morning(self):
        """Check rule 3, and expect that old bad sectors have been repaired."""
        for computer in self.house.computers:
            assert not computer.is_on or any(computer.processes()), f"{computer.name} has crashed"
        self.insist(3, self.unreported_stop)
        for sector in self.bad_sectors:
            if self.clock.now > sector.time + SCRUBBED_AFTER and not sector.computer.trouble:
                sector.tokens.difference_update(self.stored_without(sector.computer, True))
