# SPDX-License-Identifier: MIT
"""The Nautilus extension, with mocks in place of GTK."""

import os
import runpy
import sys
from unittest import mock

from devices import PEERFS, SOURCE, eventually, skip


def load_extension(**real_modules):
    gi = mock.MagicMock(**real_modules)
    gi.GObject.GObject, gi.Nautilus.InfoProvider, gi.Nautilus.MenuProvider = (
        type(name, (), {}) for name in "ABC")
    with mock.patch.dict(sys.modules, {"gi": gi, "gi.repository": gi}):
        return runpy.run_path(SOURCE + "/data/desktop/peerfs_nautilus.py")


class Window:
    """The extension with the real GIO. It gets no inotify events, only those of the daemon."""

    def __init__(self, device):
        try:
            from gi.repository import Gio, GLib
        except ImportError:
            skip("needs python3-gi")
        os.environ.update(PEERFS_HOME=device.home, GIO_USE_VFS="local",
                          PATH=f"{os.path.dirname(PEERFS)}:{os.environ['PATH']}")
        self.module = load_extension(Gio=Gio, GLib=GLib)
        self.extension, self.device, self.emblems = self.module["PeerfsExtension"](), device, {}

    def show(self, name):
        def update():
            self.emblems[name] = []
            self.extension.update_file_info(file)

        location = self.module["Gio"].File.new_for_path(self.device.path(name))
        is_directory = os.path.isdir(location.get_path())
        file = mock.Mock(get_location=lambda: location, get_uri=location.get_uri,
                         get_uri_scheme=location.get_uri_scheme, is_gone=lambda: False,
                         is_directory=lambda: is_directory,
                         add_emblem=lambda emblem: self.emblems[name].append(emblem),
                         invalidate_extension_info=lambda: self.module["GLib"].idle_add(update))
        update()

    def expect(self, **states):
        """Wait until each entry has only the emblem of a state, or none for None."""
        def is_shown():
            while self.module["GLib"].MainContext.default().iteration(False):
                pass
            return all(self.emblems[name] == ([self.module["EMBLEMS"][state]] if state else [])
                       for name, state in states.items())

        for name in states.keys() - self.emblems.keys():
            self.show(name)
        eventually(is_shown, what=f"the emblems {states}")


def press_restore(device, path, number):
    """Open the versions of a file, press one of the Restore buttons, and run its command."""
    module = load_extension()
    module["show_versions"](path, device.run("versions", "--json", path))
    _, clicked, version = module["Gtk"].Button.return_value.connect.call_args_list[number].args
    clicked(None, version)
    device.run(*module["Gio"].Subprocess.new.call_args.args[0][1:])
