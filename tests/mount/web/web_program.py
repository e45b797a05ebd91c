# SPDX-License-Identifier: MIT
"""peerfs-web: the command leaves its servers, and their libraries, to this program."""

import os
import re
import shutil
import subprocess

from devices import PEERFS, eventually, helper, read
from released import Released
from webpage import Gateway


@helper
def gateway_programs():
    """Return the file names of the programs that run as the gateway of "web on"."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if read(f"/proc/{pid}/cmdline") == b"peerfs\0daemon\0hook\0gateway\0":
                found.append(os.path.basename(os.readlink(f"/proc/{pid}/exe")))
        except (FileNotFoundError, ProcessLookupError):
            pass
    return set(found)


def only_servers_need_it(make):
    loaded = subprocess.run(["ldd", PEERFS], check=True, capture_output=True, text=True).stdout
    assert "libsodium" in loaded and not re.search("gnutls|microhttpd|libsystemd", loaded)
    a = make("alpha")
    a.environ["PATH"] = a.home
    a.program = shutil.copy(PEERFS, a.home)
    assert "peerfs_up 0" in a.run("metrics")
    for words in ["web"], ["web", "on", "docs"], ["metrics", "--serve"]:
        a.run(*words, code=1)
        assert "cannot run peerfs-web" in a.error


def a_running_gateway_moves_into_it(make):
    nas = make("nas", Released)
    nas.create()
    gateway = Gateway(nas)
    nas.upgrade()
    eventually(lambda: gateway_programs() == {"peerfs-web"} and nas.json("status")["gateways"])
    assert gateway.get("/")[0] == 200
    nas.run("web", "off")
    eventually(lambda: not gateway_programs())
