# SPDX-License-Identifier: MIT
"""A disk that has accidents: ext4 on a loop device whose reads and writes the test controls.

The faults happen below the file system and the page cache, as with real hardware.  So they reach
every program and system call, and cached pages hide them.  The loop device's backing file is a
FUSE mount of one file, which a child process serves from a sparse image.
"""

import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import signal
import stat
import struct
import subprocess
import tempfile

import sandbox
from devices import eventually, skip
from harness import Image

SECTOR = 4096  # also the block size of the file system
MAX_WRITE = 1 << 20
FIBMAP, FS_IOC_SHUTDOWN, SHUTDOWN_NOLOGFLUSH, MNT_DETACH = 1, 0x8004587D, 2, 2
SYS_PROCESS_MADVISE, MADV_PAGEOUT = 440, 21
# From <linux/fuse.h>.
GETATTR, OPEN, READ, WRITE, INIT = 3, 14, 15, 16, 26
FOPEN_DIRECT_IO, FUSE_BIG_WRITES, FUSE_MAX_PAGES = 1, 1 << 5, 1 << 22
IN_HEADER, WRITE_IN = 40, 40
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

    def __init__(self, directory, size=128 << 20):
        if sandbox.in_user_namespace():
            skip("needs root to mount an image")
        Image.need("ext4")
        os.makedirs(directory, exist_ok=True)
        self.dir, self.size, self.server = directory, size, None
        self.filler = os.path.join(directory, "filler")
        self.drive = Drive.from_buffer(mmap.mmap(-1, ctypes.sizeof(Drive)))
        self.drive.writable_end = size
        fd, self.image = tempfile.mkstemp(suffix=".image")
        os.ftruncate(fd, size)
        subprocess.check_call([*MKFS, self.image])
        blocks, free_blocks = struct.unpack("4xI4xI", os.pread(fd, 16, 1024))
        self.data_start = (blocks - free_blocks) * SECTOR
        os.close(fd)
        covered = os.open(directory, os.O_RDONLY)
        self.plug()
        subprocess.check_call(["cp", "-a", f"/proc/self/fd/{covered}/.", directory],
                              pass_fds=[covered])
        os.close(covered)
        self.flush()

    def plug(self):
        """Mount the disk with an empty page cache.  Descriptors from before unplug() stay dead."""
        fuse = os.open("/dev/fuse", os.O_RDWR)
        with tempfile.NamedTemporaryFile() as backing:
            options = f"fd={fuse},rootmode={stat.S_IFREG:o},user_id=0,group_id=0,allow_other"
            sandbox.libc("mount", b"disk", backing.name.encode(), b"fuse", ctypes.c_ulong(0),
                         options.encode())
            self.server = sandbox.spawn(lambda: serve(self.drive, self.image, fuse))
            os.close(fuse)
            try:
                subprocess.check_call(["mount", "-t", "ext4", "-o", "loop,errors=remount-ro",
                                       backing.name, self.dir])
            finally:
                sandbox.libc("umount2", backing.name.encode(), MNT_DETACH)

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
        eventually(lambda: sandbox.libc("umount2", self.dir.encode(), 0) is None,
                   what=f"the last user of {self.dir} to end")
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
