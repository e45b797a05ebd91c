# SPDX-License-Identifier: MIT
"""A disk that has accidents: ext4 or XFS on a loop device whose reads and writes the test controls.

The faults happen below the file system and the page cache, as with real hardware.  So they reach
every program and system call, and cached pages hide them.  The loop device's backing file is a
FUSE mount of one file, which a child process serves from a sparse image.

RecordedDisk logs the requests instead, and then shows each state that a power cut could leave.
"""

import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import random
import signal
import stat
import struct
import subprocess
import tempfile

import sandbox
from devices import eventually, skip, write
from harness import Image

SECTOR = 4096  # also the block size of the file system
MAX_WRITE = 1 << 20
FIBMAP, FS_IOC_SHUTDOWN, SHUTDOWN_NOLOGFLUSH, MNT_DETACH = 1, 0x8004587D, 2, 2
SYS_PROCESS_MADVISE, MADV_PAGEOUT = 440, 21
# From <linux/fuse.h>.
GETATTR, OPEN, READ, WRITE, FSYNC, INIT = 3, 14, 15, 16, 20, 26
FOPEN_DIRECT_IO, FUSE_BIG_WRITES, FUSE_MAX_PAGES = 1, 1 << 5, 1 << 22
IN_HEADER, WRITE_IN = 40, 40
BOOT_ID = "/proc/sys/kernel/random/boot_id"
FILE_SYSTEMS = ("btrfs", "xfs", "ext4")
LOG_ENTRY = struct.Struct("QQ")  # the offset and size of a write, or zeros for a flush
# These options put the journal and all fixed metadata before the first data block.
MKFS = ["mkfs.ext4", "-q", "-m0", f"-b{SECTOR}", "-N2048", "-Osparse_super2,^resize_inode",
        "-Epacked_meta_blocks=1,num_backup_sb=0,lazy_itable_init=0"]


class Drive(ctypes.Structure):
    """The faults and counters of a disk, in memory that the test shares with the server."""

    _fields_ = [("bad_sectors", ctypes.c_int64 * 16),  # byte offsets; 0 is an unused entry
                ("writable_end", ctypes.c_int64), ("writable_size", ctypes.c_int64),
                ("reads", ctypes.c_int64), ("failed_reads", ctypes.c_int64),
                ("writes", ctypes.c_int64), ("failed_writes", ctypes.c_int64)]

    def bad_entries(self, offset, size):
        return [k for k, bad in enumerate(self.bad_sectors)
                if bad and offset - SECTOR < bad < offset + size]

    def read(self, image, offset, size):
        self.reads += 1
        if self.bad_entries(offset, size):
            self.failed_reads += 1
            raise OSError(errno.EIO, "bad sector")
        return os.pread(image, size, offset)

    def write(self, image, offset, data):
        self.writes += 1
        if offset + len(data) > self.writable_end and len(data) > self.writable_size:
            self.failed_writes += 1
            raise OSError(errno.EIO, "write error")
        for k in self.bad_entries(offset, len(data)):
            self.bad_sectors[k] = 0
        return os.pwrite(image, data, offset)

    def flush(self):
        raise OSError(errno.ENOSYS, "each write is durable")


class Recorder:
    """A drive without faults that appends its writes and flushes to a log."""

    def __init__(self, log):
        self.log = log

    def append(self, entry):
        with open(self.log, "ab", buffering=0) as log:
            log.write(entry)

    def read(self, image, offset, size):
        return os.pread(image, size, offset)

    def write(self, image, offset, data):
        self.append(LOG_ENTRY.pack(offset, len(data)) + data)
        return os.pwrite(image, data, offset)

    def flush(self):
        self.append(LOG_ENTRY.pack(0, 0))


def answer(drive, image, opcode, body):
    """Return the body of the reply to a FUSE request, or raise its error."""
    if opcode == INIT:
        return struct.pack("4I4xI4xH34x", 7, 31, 0, FUSE_BIG_WRITES | FUSE_MAX_PAGES, MAX_WRITE,
                           MAX_WRITE // mmap.PAGESIZE)
    if opcode == GETATTR:
        return struct.pack("Q8xQQ44xII20x", 3600, 1, os.fstat(image).st_size,
                           stat.S_IFREG | 0o600, 1)
    if opcode == OPEN:
        return struct.pack("8xI4x", FOPEN_DIRECT_IO)
    if opcode == FSYNC:
        drive.flush()
        return b""
    if opcode not in (READ, WRITE):
        raise OSError(errno.ENOSYS, "not needed")
    offset, size = struct.unpack_from("8xQI", body)
    if opcode == READ:
        return drive.read(image, offset, size)
    return struct.pack("I4x", drive.write(image, offset, body[WRITE_IN:WRITE_IN + size]))


def serve(drive, path, fuse):
    """Answer FUSE requests until the loop device is detached."""
    os.chdir("/")
    os.closerange(3, fuse)
    os.closerange(fuse + 1, os.sysconf("SC_OPEN_MAX"))
    image = os.open(path, os.O_RDWR)
    request = memoryview(bytearray(2 * MAX_WRITE))
    with contextlib.suppress(OSError):
        while os.readv(fuse, [request]):
            opcode, unique = struct.unpack_from("4xIQ", request)
            try:
                error, reply = 0, answer(drive, image, opcode, request[IN_HEADER:])
            except OSError as e:
                error, reply = e.errno, b""
            with contextlib.suppress(FileNotFoundError):  # the request takes no reply
                os.writev(fuse, [struct.pack("IiQ", 16 + len(reply), -error, unique), reply])


def mount_served(drive, image, directory, options):
    """Mount an image whose requests go through a drive.  Return the process id of its server."""
    fuse = os.open("/dev/fuse", os.O_RDWR)
    with tempfile.NamedTemporaryFile() as backing:
        connection = f"fd={fuse},rootmode={stat.S_IFREG:o},user_id=0,group_id=0,allow_other"
        sandbox.libc("mount", b"disk", backing.name.encode(), b"fuse", ctypes.c_ulong(0),
                     connection.encode())
        server = sandbox.spawn(lambda: serve(drive, image, fuse))
        os.close(fuse)
        try:
            subprocess.check_call(["mount", "-o", options, backing.name, directory])
        finally:
            sandbox.libc("umount2", backing.name.encode(), MNT_DETACH)
    return server


def unmount(directory):
    eventually(lambda: sandbox.libc("umount2", directory.encode(), 0) is None,
               what=f"the last user of {directory} to end")


def reboot():
    """Change the number that tells one start of the machine from another, in this namespace."""
    if os.stat(BOOT_ID).st_dev == os.stat("/proc").st_dev:
        with tempfile.NamedTemporaryFile() as file:
            subprocess.check_call(["mount", "--bind", file.name, BOOT_ID])
    write(BOOT_ID, b"%d\n" % random.getrandbits(64))


def drop_pages(path):
    """Remove a file's clean pages from the page cache."""
    with open(path, "rb", buffering=0) as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def page_out(pid, directory):
    """Reclaim the pages that a process has mapped from the files below a directory."""
    handle = os.pidfd_open(pid)
    with open(f"/proc/{pid}/maps", encoding="utf-8") as maps:
        for line in [line for line in maps if f" {directory}/" in line]:
            start, end = (int(address, 16) for address in line.split()[0].split("-"))
            sandbox.LIBC.syscall(SYS_PROCESS_MADVISE, handle, struct.pack("PN", start, end - start),
                                 ctypes.c_size_t(1), MADV_PAGEOUT, 0)
    os.close(handle)


class Disk:
    """A new disk, mounted on a directory.  It starts with a copy of that directory's files.

    Disk(device.home) therefore moves a stopped device to a disk.  drive.reads, drive.writes,
    drive.failed_reads and drive.failed_writes count the requests that reached the hardware.
    The case's sandbox removes the disk.
    """

    def __init__(self, directory, size=128 << 20, kind="ext4"):
        if sandbox.in_user_namespace():
            skip("needs root to mount an image")
        Image.need(kind)
        os.makedirs(directory, exist_ok=True)
        self.dir, self.size, self.server = directory, size, None
        self.filler = os.path.join(directory, "filler")
        self.drive = Drive.from_buffer(mmap.mmap(-1, ctypes.sizeof(Drive)))
        self.drive.writable_end = size
        fd, self.image = tempfile.mkstemp(suffix=".image")
        os.ftruncate(fd, size)
        if kind == "ext4":
            subprocess.check_call([*MKFS, self.image])
            blocks, free_blocks = struct.unpack("4xI4xI", os.pread(fd, 16, 1024))
            self.options = "loop,errors=remount-ro"
            self.data_start = (blocks - free_blocks) * SECTOR
        else:  # Its metadata is everywhere, so fail_writes() must spare small requests.
            subprocess.check_call(["mkfs." + kind, "-q", self.image])
            self.options, self.data_start = "loop", 0
        os.close(fd)
        covered = os.open(directory, os.O_RDONLY)
        self.plug()
        subprocess.check_call(["cp", "-a", f"/proc/self/fd/{covered}/.", directory],
                              pass_fds=[covered])
        os.close(covered)
        self.flush()

    def plug(self):
        """Mount the disk with an empty page cache.  Descriptors from before unplug() stay dead."""
        self.server = mount_served(self.drive, self.image, self.dir, self.options)

    def die(self):
        """Fail all further reads and writes.  The mount stays, and cached pages stay readable."""
        if self.server:
            os.kill(self.server, signal.SIGKILL)
            sandbox.wait(self.server)
            self.server = None

    def shut_down(self):
        """Die, and let the file system know, so that cached pages are unreadable too."""
        assert os.path.ismount(self.dir)  # or the request would go to the parent's file system
        with self.opened() as fd:
            self.die()
            fcntl.ioctl(fd, FS_IOC_SHUTDOWN, struct.pack("I", SHUTDOWN_NOLOGFLUSH))

    def unplug(self):
        """Die and disappear, even while in use.  Unflushed data is lost, as in a power cut."""
        self.die()
        sandbox.libc("umount2", self.dir.encode(), MNT_DETACH)

    def replug(self):
        self.unplug()
        self.plug()

    def remount(self):
        """Unmount cleanly and mount again, which empties the page cache.  Stop the daemon first."""
        unmount(self.dir)
        self.die()
        self.plug()

    @contextlib.contextmanager
    def opened(self):
        fd = os.open(self.dir, os.O_RDONLY)
        try:
            yield fd
        finally:
            os.close(fd)

    def flush(self):
        """Write all dirty pages, as the kernel does every half minute.  Ignore errors."""
        with contextlib.suppress(OSError), self.opened() as fd:
            sandbox.libc("syncfs", fd)

    def drop_cache(self):
        """Flush, and drop the unmapped pages of all files.  The daemon may be running."""
        self.flush()
        for directory, _, names in os.walk(self.dir):
            for path in filter(os.path.isfile, (os.path.join(directory, n) for n in names)):
                with contextlib.suppress(OSError):
                    drop_pages(path)

    def fail_writes(self, larger_than=0):
        """Fail writes of file data until accept_writes().  The file system stays mounted.

        write() still succeeds.  The next flush fails once, and the kernel then keeps the pages
        cached and marks them clean.  Wait for drive.failed_writes to see that this has happened.
        Sparing small requests lets a store's journal work while its packs fail.
        """
        self.flush()
        self.drive.writable_end, self.drive.writable_size = self.data_start, larger_than

    def accept_writes(self):
        self.drive.writable_end = self.size

    def break_sector(self, path, offset):
        """Make the sector at an offset in a file unreadable, until that sector is written again.

        Cached pages hide the fault: call drop_pages(path) to expose it.  With large folios, a
        buffered read also fails for the neighbouring sectors, and only O_DIRECT reads those.
        """
        self.flush()
        with open(path, "rb", buffering=0) as file:
            block, = struct.unpack("I", fcntl.ioctl(file, FIBMAP,
                                                    struct.pack("I", offset // SECTOR)))
        assert block, f"{path} has no data at {offset}"
        self.drive.bad_sectors[list(self.drive.bad_sectors).index(0)] = block * SECTOR

    def free(self):
        return os.statvfs(self.dir).f_bavail * SECTOR

    def fill(self, leave=0):
        """Take all free space except this many bytes, as another program would."""
        self.flush()
        with open(self.filler, "ab") as file, contextlib.suppress(OSError):
            os.posix_fallocate(file.fileno(), file.tell(), self.free() - leave)

    def make_room(self):
        """Undo fill()."""
        os.unlink(self.filler)
        self.flush()


class RecordedDisk:
    """A new disk of any file system, mounted on a new directory, whose history can be replayed.

    Call mark() before and after the work of interest, and end all programs that use the disk.
    cuts() then mounts the states that a power cut between the marks could have left.
    """

    def __init__(self, directory, kind, size=1 << 30):
        if sandbox.in_user_namespace():
            skip("needs root to mount an image")
        Image.need(kind)
        os.mkdir(directory)
        self.dir, self.marks = directory, []
        self.image, self.replayed, self.log = (directory + s for s in (".image", ".base", ".log"))
        with open(self.image, "wb") as file:
            file.truncate(size)
        lazy = ["-Elazy_itable_init=0,assume_storage_prezeroed=1"] if kind == "ext4" else []
        subprocess.check_call(["mkfs." + kind, "-q", *lazy, self.image], stdout=subprocess.DEVNULL)
        subprocess.check_call(["cp", "--sparse=always", self.image, self.replayed])
        self.server = mount_served(Recorder(self.log), self.image, directory, "loop")

    def flush(self):
        subprocess.check_call(["sync", "-f", self.dir])

    def mark(self):
        self.marks.append(os.path.getsize(self.log))

    def requests(self):
        """Yield the end of each entry in the log, with its offset on the disk and its data."""
        with open(self.log, "rb") as log:
            while head := log.read(LOG_ENTRY.size):
                offset, size = LOG_ENTRY.unpack(head)
                data = log.read(size)
                yield log.tell(), offset, data

    def states(self):
        """Return a sorted list of (end of a flush in the log, number of marks passed).

        The last flush before a mark is all that is durable at the mark, so it has passed it.
        """
        flushes, is_dirty = [], False
        for end, _, data in self.requests():
            if is_dirty and not data and end <= self.marks[-1]:
                flushes.append(end)
            is_dirty = bool(data)
        at_marks = [max(end for end in flushes if end <= mark) for mark in self.marks]
        return [(end, sum(at <= end for at in at_marks)) for end in flushes if end >= at_marks[0]]

    def cuts(self, inside=None):
        """Mount each state after a reboot, and yield the number of marks that it has passed.

        If inside is given, only the states at the later marks and so many others are shown.
        """
        unmount(self.dir)
        states = self.states()
        at_marks = {min(s for s in states if s[1] >= k + 1) for k in range(1, len(self.marks))}
        others = [state for state in states if state not in at_marks]
        if inside is not None:
            others = random.sample(others, min(inside, len(others)))
        chosen = dict([*at_marks, *others])
        with open(self.replayed, "r+b", buffering=0) as replayed:
            for end, offset, data in self.requests():
                os.pwrite(replayed.fileno(), data, offset)
                if end not in chosen:
                    continue
                print(f"cut {states.index((end, chosen[end])) + 1} of {len(states)}")
                os.unlink(self.image)
                subprocess.check_call(["cp", "--sparse=always", self.replayed, self.image])
                subprocess.check_call(["mount", "-o", "loop", self.image, self.dir])
                reboot()
                yield chosen[end]
                unmount(self.dir)
