# SPDX-License-Identifier: MIT
"""Emblems and a menu for peerfs folders in Nautilus 43 and later.

The extension reads the attributes user.peerfs.* and runs the peerfs command, both asynchronously.
It never opens a file in the folder, so it causes no download.
"""

import datetime
import hashlib
import json
import time
from typing import Any, Callable

import gi  # type: ignore

gi.require_version("Gtk", "4.0")
from gi.repository import Gio, GLib, GObject, Gtk, Nautilus  # type: ignore # noqa: E402

KEYS = ("state", "pin", "claim")
QUERY = ",".join(f"xattr::peerfs.{key}" for key in KEYS)
WATCHED_MAX = 2000
EMBLEMS = {
    "local": "object-select-symbolic",
    "pending": "object-select-symbolic",
    "remote": "weather-overcast-symbolic",
    "partial": "weather-overcast-symbolic",
    "conflict": "dialog-warning-symbolic",
    "damaged": "dialog-error-symbolic",
}
Status = dict[str, str]


def emblems(status: Status) -> list[str]:
    names = [EMBLEMS[status["state"]]] if status["state"] in EMBLEMS else []
    if status["pin"] in ("keep", "inherited"):
        names.append("view-pin-symbolic")
    if status["claim"]:
        mine = status["claim"].startswith("mine ")
        names.append("document-edit-symbolic" if mine else "changes-prevent-symbolic")
    return names


def menu(selection: list[Status], has_directory: bool) -> dict[str, list[str]]:
    """Return the label of each entry, with the commands that it runs."""
    if not selection or any(s["state"] in ("", "ignored") for s in selection):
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
        if version["state"] not in ("current", "copy"):
            button = Gtk.Button(label="Restore")
            button.connect("clicked", restore, version)
            row.append(button)
        else:
            row.append(Gtk.Label(label=version["state"]))
        rows.append(row)
    window.present()


def query(file: Any, then: Callable[[Any, Status], None]) -> None:
    """Read the status of a file. All values are empty outside a peerfs folder."""
    def finished(location: Any, result: Any) -> None:
        try:
            info = location.query_info_finish(result)
        except GLib.Error:
            info = Gio.FileInfo()
        then(file, {key: info.get_attribute_string(f"xattr::peerfs.{key}") or "" for key in KEYS})

    file.get_location().query_info_async(QUERY, Gio.FileQueryInfoFlags.NOFOLLOW_SYMLINKS,
                                         GLib.PRIORITY_LOW, None, finished)


def shown_status(file: Any) -> Status:
    return {key: file.get_string_attribute(f"peerfs_{key}") or "" for key in KEYS}


class PeerfsExtension(GObject.GObject, Nautilus.InfoProvider,  # type: ignore
                      Nautilus.MenuProvider):  # type: ignore
    def __init__(self) -> None:
        super().__init__()
        self.watched: dict[str, Any] = {}  # by URI; the most recently shown file is last
        self.retried: set[str] = set()  # a broken photo must not be thumbnailed again and again

    def update_file_info(self, file: Any) -> None:
        if file.get_uri_scheme() == "file":
            query(file, self.show)

    def show(self, file: Any, status: Status) -> None:
        if not status["state"]:
            return
        for key, value in status.items():
            file.add_string_attribute(f"peerfs_{key}", value)
        for name in emblems(status):
            file.add_emblem(name)
        if file.is_directory():  # its state costs the daemon a walk of the whole tree
            return
        if not self.watched:
            GLib.timeout_add_seconds(2, self.refresh)
        uri = file.get_uri()
        self.watched.pop(uri, None)
        self.watched[uri] = file
        if len(self.watched) > WATCHED_MAX:
            del self.watched[next(iter(self.watched))]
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

    def refresh(self) -> None:
        """Look for downloads and claims, which cause no inotify event, for 2 % of the time."""
        files, start = list(self.watched.values()), time.monotonic()

        def compare(file: Any, status: Status) -> None:
            if not file.is_gone() and status != shown_status(file):
                file.invalidate_extension_info()
            if files:
                query(files.pop(), compare)
            else:
                pause = min(2 + int(50 * (time.monotonic() - start)), 60)
                GLib.timeout_add_seconds(pause, self.refresh)

        query(files.pop(), compare)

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
