# SPDX-License-Identifier: MIT
"""The Nautilus extension, with mocks in place of GTK."""

import runpy
import sys
from unittest import mock

from devices import SOURCE


def load_extension():
    gi = mock.MagicMock()
    gi.GObject.GObject, gi.Nautilus.InfoProvider, gi.Nautilus.MenuProvider = (
        type(name, (), {}) for name in "ABC")
    with mock.patch.dict(sys.modules, {"gi": gi, "gi.repository": gi}):
        return runpy.run_path(SOURCE + "/data/desktop/peerfs_nautilus.py")


def press_restore(device, path, number):
    """Open the versions of a file, press one of the Restore buttons, and run its command."""
    module = load_extension()
    module["show_versions"](path, device.run("versions", "--json", path))
    _, clicked, version = module["Gtk"].Button.return_value.connect.call_args_list[number].args
    clicked(None, version)
    device.run(*module["Gio"].Subprocess.new.call_args.args[0][1:])
