# SPDX-License-Identifier: MIT
"""The fixture: one folder with every kind of data.

The desk is the admin and stores no contents.  The NAS is the keeper.  The laptop has written the
files.  A phone was lost before it had uploaded its work, and has been retired.
"""

import contextlib
import copy
import os
import random

from buckets import start_server
from copies.judge import Judge
from copies.keepers import Bucket, Member
from devices import PATIENCE, PEERFS, eventually, read, skip, write
from household.clock import DAY, STEP, Clock
from s3_provider import Provider

# The kinds of data.  Each is also the name of its file.
CURRENT = "current"  # on the laptop and the NAS
EVICTED = "evicted"  # current, and only on the NAS
HISTORY = "history"  # deleted a moment ago
EVICTED_HISTORY = "evicted-history"  # the same, but only on the NAS
LAST_READABLE = "last-readable"  # the phone has overwritten it
HELD = "held"  # the phone has packed it into a new file, and deleted it
QUARANTINED = "quarantined"  # written while the laptop had no right to write
IGNORED = "ignored"
OPEN = "open"  # flushed, but not closed
HALF_UPLOADED = "half-uploaded"

ON_BOTH = {CURRENT, HISTORY, LAST_READABLE, HELD}
ONLY_ON_NAS = {EVICTED, EVICTED_HISTORY}
ONLY_ON_LAPTOP = {QUARANTINED, IGNORED, OPEN, HALF_UPLOADED}
PROMISED = ON_BOTH | ONLY_ON_NAS
EXPIRING = {HISTORY, EVICTED_HISTORY}
# The large files have manifest nodes.  The ignored one is large enough to be a plain file.
SIZES = {CURRENT: 2_000_000, HALF_UPLOADED: 2_000_000, IGNORED: 300_000, EVICTED: 300_000}
SIZE = 100_000


class Folder:
    def __init__(self, make, keeper):
        if b"san_init" in read(PEERFS):
            skip("a sanitizer must be the first library")
        self.make, self.devices, self.clock, self.server = make, [], None, None
        self.open_file = self.recovery_key = None
        self.failures = []  # the user's commands that did not succeed
        self.told = {}  # the output of those that did, by their arguments
        self.desk, self.laptop = self.add("desk"), self.add("laptop")
        self.nas = self.add("nas", keeper)
        self.backup = self.nas.home + "-backup"
        self.judge = Judge(self.desk)
        for number, kind in enumerate(sorted(PROMISED | ONLY_ON_LAPTOP)):
            # The last bytes differ, so that even a chunk of one byte belongs to one file.
            size = SIZES.get(kind, SIZE)
            self.judge.contents[kind] = random.randbytes(size - 1) + bytes([number])
        self.set_up_members()
        self.quarantine_a_file()
        self.write_kept(*sorted(ONLY_ON_NAS), LAST_READABLE, HELD)
        # A helper may briefly go back to an earlier promise, which another writer has signed.
        evict = "evict", *map(self.laptop.path, ONLY_ON_NAS)
        self.until(lambda: self.attempt(self.laptop, *evict)[0] == 0, "the eviction")
        self.lose_a_phone()
        self.work_on_laptop()
        self.begin_upload()

    # ---- devices, commands and time ----

    def add(self, name, kind=Member):
        device = self.make(name, kind)
        self.clock = self.clock or Clock(device.home + "-clock")
        device.environ.update(
            LD_PRELOAD=os.path.join(os.path.dirname(PEERFS), "bench/space/timeshift.so"),
            TIMESHIFT=self.clock.path, TIMESHIFT_WAKE="1")
        self.devices.append(device)
        return device

    def start_server(self):
        self.server = self.server or start_server(self.make, Provider)
        return self.server

    def attempt(self, device, *words):
        """Run a command, and return its exit code and output.  Two threads may do that at once."""
        device = copy.copy(device)
        text = device.run(*words, code=None, timeout=PATIENCE) + device.error
        print(f"{device.name}$ peerfs {' '.join(words)}\n{text}[exit {device.code}]")
        assert device.code >= 0, "the command crashed"
        if device.code == 0:
            self.told[words] = text
        return device.code, text

    def command(self, device, *words, codes=(0,)):
        """Run a command that must succeed if the keeper is healthy.  Return true if it did."""
        code, text = self.attempt(device, *words)
        if code not in codes:
            self.failures.append((words, code, text))
        return code in codes

    def until(self, check, what):
        """Let time pass until a condition holds."""
        def step():
            with contextlib.suppress(FileNotFoundError):
                if check():
                    return True
            self.jump(STEP)
            return False

        eventually(step, what=what)

    def jump(self, seconds):
        if self.server:
            self.server.skew = self.clock.now + seconds
        self.clock.jump(seconds)

    def pause(self):
        """Let the time pass that a user needs between two commands."""
        self.clock.run(2 * STEP)

    def settle(self):
        """Let enough time pass for background work, such as eviction and collection."""
        self.clock.run(8 * STEP)

    def pass_days(self, *periods):
        for days in periods:
            self.jump(days * DAY)
            self.settle()

    def await_members(self):
        """Wait until the devices that serve the folder are connected to each other."""
        serving = [device for device in self.devices if device.is_serving]
        names = {device.name for device in serving}
        for device in serving:
            self.until(lambda d=device: d.peers() >= names - {d.name}, f"{device.name}'s peers")

    # ---- the data ----

    def write(self, kind):
        write(self.laptop.path(kind), self.judge.contents[kind])

    def set_up_members(self):
        desk, laptop, nas = self.devices
        desk.create()
        laptop.join(desk.invite())
        nas.run("join", desk.invite("--role", nas.role), "--no-mount")
        device, *words = nas.keep_command(desk, "all")
        device.run(*words)
        if isinstance(nas, Bucket):
            self.recovery_key = desk.run("recovery", "--print", "docs")
            nas.server = self.start_server()
            nas.use(nas.server)
            nas.configure(cache_size="1B")
        laptop.await_keeper()
        self.await_members()
        self.pause()
        nas.copy_store(self.backup)

    def quarantine_a_file(self):
        desk, laptop = self.desk, self.laptop
        laptop.run("pause")
        self.write(QUARANTINED)
        self.until(lambda: QUARANTINED in self.judge.whole(laptop), "the stored file")
        desk.run("role", "laptop", "reader")
        laptop.run("resume")
        self.until(lambda: laptop.status()["role"] == "reader", "the demotion")
        self.until(lambda: QUARANTINED not in os.listdir(laptop.dir), "the quarantine")
        desk.run("role", "laptop", "writer")
        self.until(lambda: laptop.status()["role"] == "writer", "the right to write")
        self.await_members()

    def write_kept(self, *kinds):
        """Write files, and wait until the keeper has them and has promised that."""
        laptop = self.laptop
        for kind in kinds:
            self.write(kind)
        self.until(lambda: self.judge.whole(self.nas) >= set(kinds), "the keeper's copies")
        if self.nas.server:
            self.until(lambda: not self.nas.bucket()["pending_bytes"], "the upload to the bucket")
        for kind in kinds:
            self.until(lambda k=kind: laptop.json("du", laptop.path(k))["copies"], "the promise")

    def work_on_laptop(self):
        laptop = self.laptop
        write(laptop.path(".peerfsignore.local"), f"/{IGNORED}\n".encode())
        self.write_kept(CURRENT, HISTORY)
        self.write(IGNORED)
        for kind in sorted(EXPIRING):
            os.unlink(laptop.path(kind))
        self.settle()

    def lose_a_phone(self):
        desk, phone = self.desk, self.add("phone")
        phone.join(desk.invite())
        self.until(lambda: {HELD, LAST_READABLE} <= set(os.listdir(phone.dir)), "the files")
        self.nas.run("pause")
        write(phone.path("archive"), random.randbytes(SIZE))
        write(phone.path(LAST_READABLE), random.randbytes(SIZE + 1))
        os.unlink(phone.path(HELD))
        self.until(lambda: not os.path.exists(desk.path(HELD))
                   and os.path.getsize(desk.path("archive")) == SIZE
                   and os.path.getsize(desk.path(LAST_READABLE)) == SIZE + 1, "the phone's changes")
        phone.discard()
        desk.run("retire", "phone", "--force")
        self.nas.run("resume")
        self.await_members()
        # Devices are especially careful with versions from around a change of members.
        self.pass_days(2)
        self.await_members()

    def begin_upload(self):
        self.nas.configure(lan_down="64K")
        self.write(HALF_UPLOADED)
        self.until(lambda: HALF_UPLOADED in self.judge.ranges(self.nas), "a part of the upload")
        assert self.judge.whole(self.laptop) == ON_BOTH | (ONLY_ON_LAPTOP - {OPEN})
        assert self.judge.whole(self.nas) >= PROMISED
        assert not self.judge.whole(self.desk)

    def finish_upload(self):
        self.attempt(self.nas, "config", "set", "folder.docs.lan_down", "any")

    def open(self):
        """Write the open file.  Call this last, because idle files are published after seconds."""
        self.open_file = open(self.laptop.path(OPEN), "wb", buffering=0)
        self.open_file.write(self.judge.contents[OPEN])
        os.fsync(self.open_file.fileno())

    def close(self):
        with contextlib.suppress(OSError):  # the laptop may be gone
            self.open_file.close()
