# SPDX-License-Identifier: MIT
"""Emblems and a menu for peerfs folders in Nautilus 43 and later.

The extension reads the attributes user.peerfs.* and runs the peerfs command, both asynchronously.
It never opens a file in the folder, so it causes no download.

The daemon decides each emblem. After "peerfs events --changes" has reported a change, the entries
are read again. A tick that cannot be kept up to date is withdrawn: while no events arrive, and on a
directory whose turn does not come soon. For a modified file, Nautilus itself asks again.
"""

import collections
import dataclasses
import datetime
import hashlib
import json
import time
from typing import Any, Callable

import gi  # type: ignore

gi.require_version("Gtk", "4.0")
from gi.repository import Gio, GLib, GObject, Gtk, Nautilus  # type: ignore # noqa: E402

KEYS = ("sync", "state", "pin", "claim")
DIRECTORY_KEYS = ("sync", "pin", "claim")  # "state" would walk the whole tree
EMBLEMS = {
    "safe": "object-select-symbolic",
    "unsent": "mail-send-receive-symbolic",
    "absent": "weather-overcast-symbolic",
    "conflict": "dialog-warning-symbolic",
    "damaged": "dialog-error-symbolic",
}
REST_FACTOR = 20  # the pause after reading all entries again, as a multiple of its duration
REST_MIN_MS, REST_MAX_MS = 500, 30_000
DOUBT_MS = 3000  # how long a directory keeps its tick after a change, without a new answer
OFFER_SECONDS = 300  # between two tests of whether Nautilus still shows an entry
RESPAWN_SECONDS = 60
Status = dict[str, str]


def emblems(status: Status) -> list[str]:
    word = "damaged" if status["state"] == "damaged" else status["sync"]
    names = [EMBLEMS[word]] if word in EMBLEMS else []
    if status["pin"] in ("keep", "inherited"):
        names.append("view-pin-symbolic")
    if status["claim"]:
        mine = status["claim"].startswith("mine ")
        names.append("document-edit-symbolic" if mine else "changes-prevent-symbolic")
    return names


def menu(selection: list[Status], has_directory: bool) -> dict[str, list[str]]:
    """Return the label of each entry, with the commands that it runs."""
    if not selection or any(not s["pin"] or "ignored" in s.values() for s in selection):
        return {}
    entries = {}
    pins = {s["pin"] for s in selection}
    if "auto" in pins:
        entries["Always Keep Here"] = ["pin"]
    if pins == {"keep"}:
        entries["Stop Keeping Here"] = ["unpin"]
    if "inherited" not in pins and any(s["state"] != "remote" for s in selection):
        entries["Free Space"] = ["unpin", "evict"] if "keep" in pins else ["evict"]
    if len(selection) == 1 and not has_directory:
        entries["Versions…"] = ["versions"]
        if selection[0]["claim"].startswith("mine "):
            entries["Release Claim"] = ["release"]
        else:
            entries["Claim for Editing"] = ["claim"]
    return entries


def show_message(text: str) -> None:
    dialog = Gtk.MessageDialog(title="peerfs", text=text.strip()[:2000], buttons=Gtk.ButtonsType.OK,
                               transient_for=Gio.Application.get_default().get_active_window())
    dialog.connect("response", lambda *_: dialog.destroy())
    dialog.present()


def run(arguments: list[str], then: Callable[[str], object]) -> None:
    """Run peerfs, and show its warnings and errors. If it succeeds, pass on its output."""
    def finished(process: Any, result: Any) -> None:
        _, output, errors = process.communicate_utf8_finish(result)
        if errors or not process.get_successful():
            show_message(errors or output)
        if process.get_successful():
            then(output)

    flags = Gio.SubprocessFlags.STDOUT_PIPE | Gio.SubprocessFlags.STDERR_PIPE
    try:
        Gio.Subprocess.new(["peerfs", *arguments], flags).communicate_utf8_async(
            None, None, finished)
    except GLib.Error as error:
        show_message(error.message)


def show_versions(path: str, output: str) -> None:
    rows = Gtk.ListBox(selection_mode=Gtk.SelectionMode.NONE, css_classes=["rich-list"])
    window = Gtk.Window(title=f"Versions of {GLib.filename_display_basename(path)}",
                        default_width=560, default_height=320, child=Gtk.ScrolledWindow(child=rows),
                        transient_for=Gio.Application.get_default().get_active_window())

    def restore(_button: Any, version: dict[str, Any]) -> None:
        run(["restore", f"--id={version['inode']}:{version['version']}", "--", path],
            lambda _: window.destroy())

    for version in json.loads(output).get("versions", [])[:200]:
        when = datetime.datetime.fromtimestamp(version["time_ms"] / 1000)
        row = Gtk.Box()
        row.append(Gtk.Label(hexpand=True, xalign=0, label=(
            f"{when:%x %X}  {version['device']}, {GLib.format_size(version['size'])}")))
        if version.get("unfinished"):
            row.append(Gtk.Label(label="unfinished"))
        if version.get("restorable", True):
            button = Gtk.Button(label="Restore")
            button.connect("clicked", restore, version)
            row.append(button)
        else:
            row.append(Gtk.Label(label=version["state"]))
        rows.append(row)
    window.present()


def query(file: Any, then: Callable[[Status], None]) -> None:
    """Read the status of a file. All values are empty outside a peerfs folder."""
    def finished(location: Any, result: Any) -> None:
        try:
            info = location.query_info_finish(result)
        except GLib.Error:
            info = Gio.FileInfo()
        then({key: info.get_attribute_string(f"xattr::peerfs.{key}") or "" for key in KEYS})

    keys = DIRECTORY_KEYS if file.is_directory() else KEYS
    file.get_location().query_info_async(
        ",".join(f"xattr::peerfs.{key}" for key in keys), Gio.FileQueryInfoFlags.NOFOLLOW_SYMLINKS,
        GLib.PRIORITY_LOW, None, finished)


def shown_status(file: Any) -> Status:
    return {key: file.get_string_attribute(f"peerfs_{key}") or "" for key in KEYS}


def without_tick(status: Status) -> Status:
    return {**status, "sync": "unknown"} if status.get("sync") == "safe" else status


class Changes:
    """Follow the daemon, and call notify() after each change and when the connection ends."""

    def __init__(self, notify: Callable[[], None]) -> None:
        self.notify = notify
        self.count = 0
        self.is_connected = False
        self.next_start = 0.0

    def start(self) -> None:
        """Run the command unless it is running. It ends when Nautilus closes the pipe."""
        if time.monotonic() < self.next_start:
            return
        try:
            process = Gio.Subprocess.new(["peerfs", "events", "--changes", "--json"],
                                         Gio.SubprocessFlags.STDOUT_PIPE)
        except GLib.Error:
            self.next_start = time.monotonic() + RESPAWN_SECONDS
            return
        self.next_start = float("inf")
        Gio.DataInputStream.new(process.get_stdout_pipe()).read_line_async(
            GLib.PRIORITY_DEFAULT, None, self.received)

    def received(self, lines: Any, result: Any) -> None:
        try:
            event = json.loads(lines.read_line_finish_utf8(result)[0] or "")
            lines.read_line_async(GLib.PRIORITY_DEFAULT, None, self.received)
        except (GLib.Error, ValueError):
            event = {}
            self.next_start = time.monotonic() + RESPAWN_SECONDS
        self.is_connected = event.get("type") == "changed"
        self.count += 1
        self.notify()


@dataclasses.dataclass
class Entry:
    file: Any
    status: Status
    read_at: int = 0  # Changes.count when the status was requested
    shown_at: float = 0  # when Nautilus last took the status
    is_offered: bool = False  # Nautilus was told to take it, and does so if it shows the file

    def offer(self, status: Status) -> None:
        self.status, self.is_offered = status, True
        self.file.invalidate_extension_info()


class Tracker:
    """Keep the status of entries up to date.

    One query runs at a time, so that a slow daemon cannot occupy the threads of Nautilus.
    """

    def __init__(self, changes: Changes) -> None:
        self.changes = changes
        self.entries: dict[str, Entry] = {}  # by URI
        self.requested: collections.OrderedDict[str, None] = collections.OrderedDict()
        self.outdated: list[str] = []  # the rest of the current round, which comes after those
        self.round_at = 0  # Changes.count when the last round began
        self.round_began = 0.0  # or 0 between rounds
        self.is_busy = self.is_resting = False

    def take(self, file: Any) -> Status:
        """Return the status to show now. Unless it was offered, the file may have changed."""
        uri = file.get_uri()
        entry = self.entries.get(uri)
        if entry and entry.is_offered and entry.file == file:
            entry.is_offered = False
        else:
            entry = self.entries[uri] = Entry(file, without_tick(entry.status) if entry else {})
            self.requested[uri] = None
        entry.shown_at = time.monotonic()
        self.work()
        return entry.status

    def withdraw_ticks(self, before: int) -> None:
        for entry in list(self.entries.values()):
            if entry.read_at < before and entry.status.get("sync") == "safe":
                entry.offer(without_tick(entry.status))

    def work(self) -> None:
        while not self.is_busy:
            if self.requested:
                self.read(self.requested.popitem(last=False)[0])
            elif self.outdated:
                self.read(self.outdated.pop())
            elif self.round_began:
                self.end_round()
            elif not self.is_resting and self.round_at < self.changes.count:
                self.begin_round()
            else:
                return

    def begin_round(self) -> None:
        self.entries = {uri: entry for uri, entry in self.entries.items()
                        if not entry.is_offered and not entry.file.is_gone()}
        self.outdated = list(self.entries)
        self.round_at, self.round_began = self.changes.count, time.monotonic()

    def end_round(self) -> None:
        def rested() -> None:
            self.is_resting = False
            self.work()

        rest_ms = int(1000 * REST_FACTOR * (time.monotonic() - self.round_began))
        self.round_began, self.is_resting = 0, True
        GLib.timeout_add(min(REST_MIN_MS + rest_ms, REST_MAX_MS), rested)

    def read(self, uri: str) -> None:
        def finished(status: Status) -> None:
            if self.entries.get(uri) is entry:  # Otherwise a newer request is waiting.
                entry.read_at = count
                self.store(uri, status if self.changes.is_connected else without_tick(status))
            self.is_busy = False
            self.work()

        if uri in self.entries:
            entry, count = self.entries[uri], self.changes.count
            self.is_busy = True
            query(entry.file, finished)

    def store(self, uri: str, status: Status) -> None:
        entry = self.entries[uri]
        if not entry.status and not status["pin"]:  # It is not in a peerfs folder.
            del self.entries[uri]
            return
        self.changes.start()
        if status != entry.status or time.monotonic() - entry.shown_at > OFFER_SECONDS:
            entry.offer(status)


class PeerfsExtension(GObject.GObject, Nautilus.InfoProvider,  # type: ignore
                      Nautilus.MenuProvider):  # type: ignore
    def __init__(self) -> None:
        super().__init__()
        self.changes = Changes(self.changed)
        self.files, self.directories = Tracker(self.changes), Tracker(self.changes)
        self.retried: set[str] = set()  # a broken photo must not be thumbnailed again and again

    def changed(self) -> None:
        for tracker in self.files, self.directories:
            if not self.changes.is_connected:
                tracker.withdraw_ticks(self.changes.count)
            tracker.work()
        GLib.timeout_add(DOUBT_MS, self.directories.withdraw_ticks, self.changes.count)

    def update_file_info(self, file: Any) -> None:
        if file.get_uri_scheme() != "file":
            return
        status = (self.directories if file.is_directory() else self.files).take(file)
        if not status:
            return
        for key, value in status.items():
            file.add_string_attribute(f"peerfs_{key}", value)
        for name in emblems(status):
            file.add_emblem(name)
        if not status["state"]:
            return
        uri = file.get_uri()
        if status["state"] in ("remote", "partial"):
            self.retried.discard(uri)
        elif uri not in self.retried:
            self.retry_thumbnail(file, status)

    def retry_thumbnail(self, file: Any, status: Status) -> None:
        """Delete the failure that GNOME has recorded while the contents were not here."""
        def deleted(record: Any, result: Any) -> None:
            try:
                record.delete_finish(result)
            except GLib.Error:
                return
            self.retried.add(file.get_uri())
            # Nautilus looks again after an inotify event. Repeating the pin changes nothing else.
            info = Gio.FileInfo()
            info.set_attribute_string("xattr::peerfs.pin",
                                      "keep" if status["pin"] == "keep" else "auto")
            file.get_location().set_attributes_async(info, 0, GLib.PRIORITY_LOW, None, None)

        name = hashlib.md5(file.get_uri().encode(), usedforsecurity=False).hexdigest()
        path = f"{GLib.get_user_cache_dir()}/thumbnails/fail/gnome-thumbnail-factory/{name}.png"
        Gio.File.new_for_path(path).delete_async(GLib.PRIORITY_LOW, None, deleted)

    def get_file_items(self, files: list[Any]) -> list[Any]:
        entries = menu([shown_status(f) for f in files], any(f.is_directory() for f in files))
        items = []
        for label, commands in entries.items():
            items.append(Nautilus.MenuItem(name=f"peerfs_{commands[-1]}", label=label))
            items[-1].connect("activate", self.activate, commands, files)
        return items

    def activate(self, item: Any, commands: list[str], files: list[Any]) -> None:
        paths = [file.get_location().get_path() for file in files]
        if commands == ["versions"]:
            run(["versions", "--json", "--", *paths], lambda out: show_versions(paths[0], out))
        elif commands:
            run([commands[0], "--", *paths], lambda _: self.activate(item, commands[1:], files))
        else:
            for file in files:
                file.invalidate_extension_info()
