#!/usr/bin/python3 -I
# SPDX-License-Identifier: MIT
"""peerfs-tray: show in the desktop's panel whether peerfs has work left.

"peerfs events --notify" starts this program, and writes one line of JSON for each change
(src/cli/watch/tray.c).  The program decides nothing, except that the tick expires unless its line
is repeated.  It answers a click with one byte on its output, and ends with its input.

The icon is a StatusNotifierItem with a com.canonical.dbusmenu.  GNOME shows no icon without a menu,
and no tooltip, so the first entry of the menu is the text.
"""
from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

try:
    from gi.repository import Gio, GLib  # type: ignore
except ImportError:
    sys.exit("peerfs-tray: cannot show the icon: PyGObject is missing. Install it (on Debian: "
             "python3-gi), or run: peerfs config set device.tray no")

# For a prefix that the panel does not search by itself.
ICON_DIR = os.path.realpath(__file__ + "/../../share/icons/hicolor/scalable/status")
STATES = ("off", "problem", "syncing", "stalled", "quiet", "ready")
OPEN_PAGE, PAUSE, RESUME = b"o", b"p", b"r"
TICK_MS = 6000
NO_ANSWER = {"state": "off", "text": "peerfs does not answer"}

WATCHER = "org.kde.StatusNotifierWatcher"
ITEM, ITEM_PATH = "org.kde.StatusNotifierItem", "/StatusNotifierItem"
MENU, MENU_PATH = "com.canonical.dbusmenu", "/Menu"

# The types of the arguments and of the results.  Cinnamon needs Activate and AboutToShowGroup.
Methods = dict[str, tuple[str, str]]
ITEM_METHODS: Methods = {"Activate": ("i i", ""), "SecondaryActivate": ("i i", ""),
                         "ContextMenu": ("i i", ""), "Scroll": ("i s", "")}
MENU_METHODS: Methods = {"GetLayout": ("i i as", "u (ia{sv}av)"),
                         "GetGroupProperties": ("ai as", "a(ia{sv})"),
                         "AboutToShow": ("i", "b"), "AboutToShowGroup": ("ai", "ai ai"),
                         "Event": ("i s v u", ""), "EventGroup": ("a(isvu)", "ai")}

Properties = dict[str, Any]  # of GLib.Variant


@dataclass
class Entry:
    """One line of the menu.  Without a label, it is a separator."""
    label: str = ""
    action: bytes = b""  # for peerfs
    directory: str = ""  # for the file manager

    def properties(self) -> Properties:
        if not self.label:
            return {"type": GLib.Variant("s", "separator")}
        return {"label": GLib.Variant("s", printable(self.label).replace("_", "__")),
                "enabled": GLib.Variant("b", bool(self.action or self.directory))}


def printable(text: str) -> str:
    """Replace control characters, which the name of a file may contain."""
    return "".join(c if c.isprintable() else "?" for c in text)


def entries_of(line: dict[str, Any]) -> list[Entry]:
    if line["state"] == "off":
        return [Entry(line["text"], OPEN_PAGE), Entry(), Entry("Open peerfs", OPEN_PAGE)]
    folders = [Entry(f"{folder['name']} – {folder['text']}", directory=folder["mount"])
               for folder in line["folders"]]
    switch = Entry("Resume syncing", RESUME) if line["paused"] else Entry("Pause syncing", PAUSE)
    return [Entry(line["text"], OPEN_PAGE), Entry(), *folders, Entry(),
            Entry("Open peerfs", OPEN_PAGE), switch]


def interface_xml(name: str, properties: Properties, methods: Methods) -> str:
    parts = [f"<property name='{key}' type='{value.get_type_string()}' access='read'/>"
             for key, value in properties.items()]
    for method, (arguments, results) in methods.items():
        parts.append(f"<method name='{method}'>")
        parts += [f"<arg type='{kind}' direction='in'/>" for kind in arguments.split()]
        parts += [f"<arg type='{kind}' direction='out'/>" for kind in results.split()]
        parts.append("</method>")
    return f"<node><interface name='{name}'>{''.join(parts)}</interface></node>"


class Tray:
    def __init__(self, bus: Any) -> None:
        self.bus = bus
        self.state, self.text = "off", ""
        self.entries: dict[int, Entry] = {}
        self.next_id = 1
        self.revision = 0
        self.line: dict[str, Any] | None = None
        self.timer = 0

    def receive(self, line: dict[str, Any]) -> None:
        if self.timer:
            GLib.source_remove(self.timer)
        self.timer = GLib.timeout_add(TICK_MS, self.expire) if line["state"] == "ready" else 0
        if line != self.line:
            self.show(line)

    def expire(self) -> bool:
        self.timer = 0
        self.show(NO_ANSWER)
        return False

    def show(self, line: dict[str, Any]) -> None:
        if line["state"] not in STATES:
            raise ValueError(f"unknown state {line['state']!r}")
        self.line, self.state, self.text = line, line["state"], line["text"]
        self.set_entries(entries_of(line))
        self.revision += 1
        if self.revision == 1:
            self.appear()
            return
        self.bus.emit_signal(None, ITEM_PATH, ITEM, "NewIcon", None)
        self.bus.emit_signal(None, ITEM_PATH, ITEM, "NewToolTip", None)

    def set_entries(self, entries: list[Entry]) -> None:
        """Keep the IDs while only labels change, so that an open menu stays as it is.  Otherwise
        use new ones, so that a late click cannot start another entry's action."""
        def shape(some: list[Entry]) -> list[tuple[bytes, str]]:
            return [(entry.action, entry.directory) for entry in some]

        if shape(entries) == shape(list(self.entries.values())):
            self.entries = dict(zip(self.entries, entries))
            changed = [(key, entry.properties()) for key, entry in self.entries.items()]
            self.bus.emit_signal(None, MENU_PATH, MENU, "ItemsPropertiesUpdated",
                                 GLib.Variant("(a(ia{sv})a(ias))", (changed, [])))
            return
        self.entries = dict(enumerate(entries, self.next_id))
        self.next_id += len(entries)
        self.bus.emit_signal(None, MENU_PATH, MENU, "LayoutUpdated",
                             GLib.Variant("(ui)", (self.revision + 1, 0)))

    # ---- D-Bus ----

    def appear(self) -> None:
        self.export(ITEM_PATH, ITEM, self.item_properties, ITEM_METHODS)
        self.export(MENU_PATH, MENU, self.menu_properties, MENU_METHODS)
        # This also registers again whenever the panel restarts.
        Gio.bus_watch_name_on_connection(self.bus, WATCHER, 0, self.register, None)

    def register(self, *_: object) -> None:
        self.bus.call(WATCHER, "/StatusNotifierWatcher", WATCHER, "RegisterStatusNotifierItem",
                      GLib.Variant("(s)", (self.bus.get_unique_name(),)), None, 0, -1, None, None)

    def export(self, path: str, name: str, properties: Callable[[], Properties],
               methods: Methods) -> None:
        def on_call(_bus: Any, _sender: str, _path: str, _interface: str, method: str,
                    arguments: Any, call: Any) -> None:
            results = self.answer(method, arguments.unpack())
            types = methods[method][1].replace(" ", "")
            call.return_value(GLib.Variant(f"({types})", results))

        def on_get(_bus: Any, _sender: str, _path: str, _interface: str, key: str) -> Any:
            return properties()[key]

        node = Gio.DBusNodeInfo.new_for_xml(interface_xml(name, properties(), methods))
        self.bus.register_object(path, node.interfaces[0], on_call, on_get, None)

    def item_properties(self) -> Properties:
        texts = {"Category": "ApplicationStatus", "Id": "peerfs", "Title": "peerfs",
                 "Status": "Active", "IconName": f"peerfs-{self.state}", "IconThemePath": ICON_DIR}
        tooltip = GLib.markup_escape_text(printable(self.text))
        return {**{key: GLib.Variant("s", text) for key, text in texts.items()},
                "Menu": GLib.Variant("o", MENU_PATH), "ItemIsMenu": GLib.Variant("b", True),
                "ToolTip": GLib.Variant("(sa(iiay)ss)", ("", [], "peerfs", tooltip))}

    def menu_properties(self) -> Properties:
        return {"Version": GLib.Variant("u", 3), "Status": GLib.Variant("s", "normal")}

    def properties_of(self, key: int) -> Properties:
        if key == 0:
            return {"children-display": GLib.Variant("s", "submenu")}
        return self.entries[key].properties() if key in self.entries else {}

    def answer(self, method: str, arguments: tuple[Any, ...]) -> tuple[Any, ...]:
        if method == "GetLayout":
            parent = arguments[0]
            children = [GLib.Variant("(ia{sv}av)", (key, self.properties_of(key), []))
                        for key in self.entries if parent == 0]
            return self.revision, (parent, self.properties_of(parent), children)
        if method == "GetGroupProperties":
            return ([(key, self.properties_of(key)) for key in arguments[0] or self.entries],)
        if method == "AboutToShow":
            return (False,)
        if method == "AboutToShowGroup":
            return [], []
        if method == "EventGroup":
            for event in arguments[0]:
                self.on_event(*event[:2])
            return ([],)
        if method == "Event":
            self.on_event(*arguments[:2])
        if method == "Activate":
            os.write(sys.stdout.fileno(), OPEN_PAGE)
        return ()

    def on_event(self, key: int, event: str) -> None:
        entry = self.entries.get(key)
        if event != "clicked" or not entry:
            return
        if entry.action:
            os.write(sys.stdout.fileno(), entry.action)
        elif entry.directory:
            open_directory(entry.directory)


def open_directory(directory: str) -> None:
    """Start the file manager without this program's input and output, where a byte is a command.

    Below a systemd unit, it gets a unit of its own, which has the display of the current login.
    """
    command = ["xdg-open", GLib.filename_to_uri(directory)]
    if "INVOCATION_ID" in os.environ:
        command = ["systemd-run", "--user", "--collect", "--property=KillMode=process", *command]
    try:
        Gio.Subprocess.new(command,
                           Gio.SubprocessFlags.STDOUT_SILENCE | Gio.SubprocessFlags.STDERR_SILENCE)
    except GLib.Error as error:
        print(f"peerfs-tray: cannot open {directory!r}: {error.message}", file=sys.stderr)


def follow_input(tray: Tray) -> int:
    """Show each line of the input until it ends.  Returns the exit code."""
    loop = GLib.MainLoop()
    rest, code = b"", 0

    def on_input(fd: int, _condition: int) -> bool:
        nonlocal rest, code
        try:
            data = os.read(fd, 65536)
            *lines, rest = (rest + data).split(b"\n")
            if lines:
                tray.receive(json.loads(lines[-1]))
        except (OSError, ValueError, LookupError, TypeError) as error:
            print(f"peerfs-tray: cannot read the input: {error!r}", file=sys.stderr)
            data, code = b"", 1
        if not data:
            loop.quit()
        return bool(data)

    GLib.io_add_watch(sys.stdin.fileno(), GLib.PRIORITY_DEFAULT, GLib.IO_IN | GLib.IO_HUP, on_input)
    loop.run()
    return code


def main() -> int:
    if len(sys.argv) > 1 or sys.stdin.isatty():
        print("peerfs-tray is started by peerfs. Run: peerfs autostart on", file=sys.stderr)
        return 2
    try:
        bus = Gio.bus_get_sync(Gio.BusType.SESSION)
    except GLib.Error as error:
        print(f"peerfs-tray: cannot connect to the desktop: {error.message}", file=sys.stderr)
        return 1
    return follow_input(Tray(bus))


if __name__ == "__main__":
    sys.exit(main())
