# SPDX-License-Identifier: MIT
"""Run a peerfs command one system call at a time, to interrupt it at an exact point."""

import ctypes
import os
import signal
import socket
import struct
import subprocess
import tempfile

from devices import PATIENCE, PEERFS

TRACEME, DETACH, SYSCALL = 0, 17, 24
HEADER, PART = struct.Struct("PIPN"), struct.Struct("PN")  # the start of msghdr, and iovec
libc = ctypes.CDLL(None, use_errno=True)


def ptrace(request, pid=0, data=0):
    if libc.ptrace(ctypes.c_long(request), ctypes.c_long(pid), None, ctypes.c_long(data)) < 0:
        raise OSError(ctypes.get_errno(), "ptrace")


class Stepped:
    """A command that is stopped before or after a system call, or has ended."""

    def __init__(self, device, *args, before_exec=lambda: None):
        def prepare():
            before_exec()
            ptrace(TRACEME)

        self.output = tempfile.TemporaryFile()
        self.process = subprocess.Popen(
            device.command(PEERFS, *args), env=device.environ, stdin=subprocess.DEVNULL,
            stdout=self.output, stderr=self.output, preexec_fn=prepare)
        self.pending_signal = 0
        self._wait()

    def _wait(self):
        status = os.waitpid(self.process.pid, 0)[1]
        if os.WIFSTOPPED(status):
            number = os.WSTOPSIG(status)
            self.pending_signal = 0 if number == signal.SIGTRAP else number
        else:
            self.process.returncode = os.waitstatus_to_exitcode(status)

    @property
    def ended(self):
        return self.process.returncode is not None

    def step(self, count=1):
        for _ in range(count):
            if self.ended:
                break
            ptrace(SYSCALL, self.process.pid, self.pending_signal)
            self._wait()
        return self

    def until(self, condition):
        while not condition():
            assert not self.ended, f"the command ended first: {self.finish(None)}"
            self.step()
        return self

    def request(self):
        """Return the control request with which the command is stopped in sendmsg(), or b"".

        The number of that call depends on the processor, so this looks for a message header with
        no address and one part."""
        def fetch(address, size):
            return os.pread(memory.fileno(), size, address)

        with open(f"/proc/{self.process.pid}/syscall", encoding="ascii") as call:
            words = call.read().split()
        if len(words) < 7 or int(words[3], 16) != socket.MSG_NOSIGNAL:
            return b""
        with open(f"/proc/{self.process.pid}/mem", "rb", buffering=0) as memory:
            try:
                name, _, parts, count = HEADER.unpack(fetch(int(words[2], 16), HEADER.size))
                if name or count != 1:
                    return b""
                address, size = PART.unpack(fetch(parts, PART.size))
                return fetch(address, min(size, 4096))
            except (OSError, OverflowError, struct.error):  # It is another call.
                return b""

    def send(self, number):
        if not self.ended:
            os.kill(self.process.pid, number)
        return self

    def kill(self):
        self.send(signal.SIGKILL)
        self.process.wait(PATIENCE)
        self.output.close()

    def finish(self, code=0):
        """Let the command run to its end with this exit code (None: any); return its output."""
        if not self.ended:
            ptrace(DETACH, self.process.pid, self.pending_signal)
        status = self.process.wait(PATIENCE)
        with self.output:
            self.output.seek(0)
            text = self.output.read().decode(errors="replace")
        assert code is None or status == code, f"exit {status}, not {code}: {text}"
        return text
