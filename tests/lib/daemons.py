# SPDX-License-Identifier: MIT
"""Start and stop the daemon of a Device, and wait for its work."""

from devices import eventually


def alone(make):
    device = make("alpha")
    device.create()
    return device


def stop(device):
    device.run("umount", device.dir)
    device.stop()


def halt(device):
    device.unmount()
    device.stop()


def restart(device):
    device.stop()
    device.start()


def await_versions(device):
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


def sync(source, target):
    """Wait until the target has all changes of the source, and has finished its downloads."""
    source.run("wait", "--pushed")
    target.run("wait", "--pulled")
