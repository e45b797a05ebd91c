# SPDX-License-Identifier: MIT
"""A session bus with a panel that only records its icon, and a client that reads the icon's menu.

Run as a program, this file is the panel.  It prints the bus name of each icon that registers.
"""

import contextlib
import json
import os
import shutil
import subprocess

WATCHER = "org.kde.StatusNotifierWatcher"
PYTHON = "/usr/bin/python3"  # It has PyGObject.


def is_available():
    return (shutil.which("dbus-daemon") and shutil.which("busctl")
            and subprocess.call([PYTHON, "-c", "import gi"], stderr=subprocess.DEVNULL) == 0)


@contextlib.contextmanager
def running(*command, env=None):
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=env) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def session_bus(directory):
    """Yield the address of a new bus."""
    with running("dbus-daemon", "--session", "--nofork", "--print-address",
                 f"--address=unix:dir={directory}") as bus:
        yield bus.stdout.readline().strip()


@contextlib.contextmanager
def panel(address):
    """Yield a function that waits for the next icon."""
    with running(PYTHON, __file__, env={**os.environ, "DBUS_SESSION_BUS_ADDRESS": address}) as p:
        yield lambda: Icon(address, p.stdout.readline().strip())


class Icon:
    def __init__(self, address, name):
        self.address, self.name = address, name

    def busctl(self, *words):
        answer = subprocess.check_output(["busctl", "--address", self.address, "--json=short", "--",
                                          *map(str, words)])
        return json.loads(answer)["data"] if answer else None

    def property(self, key):
        return self.busctl("get-property", self.name, "/StatusNotifierItem",
                           "org.kde.StatusNotifierItem", key)

    def call_menu(self, *words):
        return self.busctl("call", self.name, "/Menu", "com.canonical.dbusmenu", *words)

    def menu(self):
        """Return the IDs of the entries by their labels, in order."""
        entries = [child["data"] for child in self.call_menu("GetLayout", "iias", 0, -1, 0)[1][2]]
        return {found["label"]["data"]: key for key, found, _ in entries if "label" in found}

    def click(self, label):
        self.call_menu("Event", "isvu", self.menu()[label], "clicked", "i", 0, 0)

    def pid(self):
        return self.busctl("call", "org.freedesktop.DBus", "/", "org.freedesktop.DBus",
                           "GetConnectionUnixProcessID", "s", self.name)[0]


def main():
    from gi.repository import Gio, GLib

    def register(_bus, sender, _path, _interface, _method, _arguments, call):
        print(sender, flush=True)
        call.return_value(None)

    node = Gio.DBusNodeInfo.new_for_xml(
        f"<node><interface name='{WATCHER}'><method name='RegisterStatusNotifierItem'>"
        "<arg type='s'/></method></interface></node>")
    bus = Gio.bus_get_sync(Gio.BusType.SESSION)
    bus.register_object("/StatusNotifierWatcher", node.interfaces[0], register, None, None)
    Gio.bus_own_name_on_connection(bus, WATCHER, 0, None, None)
    GLib.MainLoop().run()


if __name__ == "__main__":
    main()
