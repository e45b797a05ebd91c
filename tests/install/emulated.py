# SPDX-License-Identifier: MIT
"""An arm64 machine under qemu: Debian's kernel, glibc, BusyBox and fusermount3, all in memory."""

import contextlib
import pathlib
import subprocess
import tempfile

from clean_debian import CACHE
from devices import SOURCE

HOST = "10.0.2.2"  # qemu's address for the loopback interface outside
LIMIT = "30m"
UNPACK = """
kernel=$(apt-cache depends linux-image-cloud-arm64:arm64 | sed -n 's/ *Depends: //p')
apt-get download $kernel {libc6,libexpat1,busybox-static,fuse3}:arm64
for package in *.deb; do dpkg-deb --extract $package root; done
mv root/boot/vmlinuz* kernel
for module in fuse virtio{,_ring,_mmio,_net} {,net_}failover; do
    find root/lib/modules -name $module.ko -exec mv {} root ';'
done
rm -r root/lib/modules root/usr/share root/usr/lib/*/gconv
chmod u+s root/bin/fusermount3
"""
INIT = """#!/bin/busybox sh
busybox mkdir -p -m 1777 /tmp /var/tmp
busybox mkdir -p /proc /sys /home/pi /usr/bin /usr/sbin
busybox mount -t proc proc /proc
busybox --install -s
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
mount -t tmpfs -o uid=1000,mode=755 home /home/pi
for module in /*.ko /*.ko /*.ko; do # repeated, because they depend on each other
    insmod $module 2>/dev/null
done
chmod 666 /dev/fuse
ln -s /proc/mounts /etc/mtab
echo pi:x:1000:1000::/home/pi:/bin/sh >/etc/passwd
echo pi:x:1000: >/etc/group
hostname pi
ip link set lo up
ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0
stty -echo
while echo "exit status $?" && read -r script; do
    su - pi -c "set -e; PATH=~/.local/bin:/usr/bin:/bin; $script" </dev/null >/tmp/output 2>&1
    (status=$?; cat /tmp/output; exit $status)
done
"""


class Board:
    """A booted machine.  Its console runs one script for each line, as an ordinary user."""

    def __init__(self, qemu):
        self.qemu = qemu
        self.read_answer()

    def read_answer(self):
        lines = []
        for line in self.qemu.stdout:
            print(line, end="", flush=True)
            if line.startswith("exit status "):
                assert line == "exit status 0\n", line
                return "".join(lines).strip()
            lines.append(line)
        raise AssertionError("qemu has ended")

    def run(self, script):
        """Run a script that must succeed, and return its output."""
        print("pi$", script, flush=True)
        print(script, file=self.qemu.stdin, flush=True)
        return self.read_answer()


@contextlib.contextmanager
def board(system, tarball):
    """Boot a machine in the network of a system, with the tarball unpacked in /."""
    with tempfile.TemporaryDirectory(dir="/tmp") as top:
        subprocess.run(["env", f"PEERFS_TREES={CACHE}/release-arm64",
                        SOURCE + "/scripts/distro-tree", "run", "bookworm", top,
                        "bash", "-ec", UNPACK], cwd=top, check=True)
        init = pathlib.Path(top, "root/init")
        init.write_text(INIT)
        init.chmod(0o755)
        subprocess.run(["sh", "-ec", 'tar -xf "$0"; find . | cpio -o -H newc >../initrd', tarball],
                       cwd=init.parent, check=True)
        with subprocess.Popen(
                ["timeout", LIMIT, "nsenter", "--target", str(system.init), "--net",
                 "qemu-system-aarch64", "-nodefaults", "-M", "virt", "-cpu", "cortex-a53",
                 "-m", "512", "-display", "none", "-serial", "stdio", "-no-reboot",
                 "-netdev", "user,id=net", "-device", "virtio-net-device,netdev=net",
                 "-kernel", "kernel", "-initrd", "initrd", "-append", "quiet panic=-1"],
                cwd=top, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as qemu:
            try:
                yield Board(qemu)
            finally:
                qemu.terminate()
