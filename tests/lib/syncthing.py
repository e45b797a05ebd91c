# SPDX-License-Identifier: MIT
"""Run the real Syncthing on loopback, in a test's own network namespace.

By default Syncthing contacts public discovery, relay and upgrade servers.  Its configuration is
therefore generated without starting it, and all of that is turned off before its first start.
"""

import copy
import json
import os
import re
import shutil
import socket
import subprocess
import urllib.error
import urllib.request
import xml.etree.ElementTree as ElementTree

from devices import PATIENCE, PEERFS, eventually, free_port, read, skip

PRIVATE = {"globalAnnounceEnabled": "false", "localAnnounceEnabled": "false",
           "relaysEnabled": "false", "natEnabled": "false", "stunKeepaliveStartS": "0",
           "autoUpgradeIntervalH": "0", "urAccepted": "-1", "crashReportingEnabled": "false",
           "startBrowser": "false", "reconnectionIntervalS": "5"}
# Like an ordinary user, it must not get past the mode that protects an empty mount point.
WITHOUT_OVERRIDE = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"]
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def find_program(source):
    """Return the Syncthing of the "system", or version 2 from "conda-forge"."""
    if source == "system":
        return shutil.which("syncthing") or skip("needs syncthing")
    beside = os.path.join(os.path.dirname(PEERFS), "syncthing2")
    program = os.path.realpath(os.environ.get("PEERFS_SYNCTHING2") or beside)
    return program if os.access(program, os.X_OK) else skip("run scripts/fetch-syncthing")


def set_children(parent, values):
    for name, value in values.items():
        for old in parent.findall(name):
            parent.remove(old)
        ElementTree.SubElement(parent, name).text = value


class Syncthing:
    """One Syncthing with one folder.  Use it in a with statement, which stops it."""

    def __init__(self, program, home, directory):
        assert [name for _, name in socket.if_nameindex() if name.startswith(("e", "w"))] == []
        assert not subprocess.check_output(["ip", "route", "show", "table", "all", "default"])
        self.program, self.home, self.dir = program, home, directory
        self.port, self.rest_port = free_port(), free_port()
        self.environ = dict(os.environ, HOME=home, STMONITORED="yes", STNOUPGRADE="1")
        self.process = None
        self.run("generate")
        self.config = os.path.join(home, "config.xml")
        self.id = re.search(r"([A-Z2-7]{7}-){7}[A-Z2-7]{7}", read(self.config).decode())[0]
        self.major = int(re.search(rb" v(\d+)", subprocess.check_output([program, "--version"]))[1])
        self.share([])

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        self.stop()
        if error and os.path.exists(self.home + "/log"):
            print(self.home, *read(self.home + "/log").decode().splitlines()[-25:], sep="\n")

    def command(self, *words):
        return [*WITHOUT_OVERRIDE, self.program, *words, "--home", self.home]

    def run(self, *words):
        subprocess.check_call(self.command(*words), env=self.environ, timeout=PATIENCE)

    def share(self, peers, **settings):
        """Write the configuration of a stopped Syncthing.  The settings are its folder's."""
        assert not self.process
        tree = ElementTree.parse(self.config)
        top = tree.getroot()
        set_children(top.find("options"),
                     {**PRIVATE, "listenAddress": f"tcp://127.0.0.1:{self.port}"})
        set_children(top.find("gui"), {"address": f"127.0.0.1:{self.rest_port}", "apikey": "test"})
        for old in top.findall("folder") + top.findall("device"):
            if old.get("id") != self.id:
                top.remove(old)
        folder = copy.deepcopy(top.find("defaults/folder"))
        if settings.pop("ignoreDelete", False):
            set_children(folder, {"ignoreDelete": "true"})
        folder.attrib.update(id="test", path=self.dir, fsWatcherDelayS="1", **settings)
        for peer in peers:
            ElementTree.SubElement(folder, "device", id=peer.id)
            set_children(ElementTree.SubElement(top, "device", id=peer.id),
                         {"address": f"tcp://127.0.0.1:{peer.port}"})
        top.append(folder)
        tree.write(self.config)

    def call(self, method, path):
        request = urllib.request.Request(f"http://127.0.0.1:{self.rest_port}/rest/{path}",
                                         method=method, headers={"X-API-Key": "test"})
        with OPENER.open(request, timeout=PATIENCE) as answer:
            return json.loads(answer.read() or b"{}")

    def start(self):
        with open(self.home + "/log", "ab") as log:
            self.process = subprocess.Popen(
                self.command("serve", "--no-browser", "--no-restart"), env=self.environ,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        eventually(lambda: self.call("GET", "system/ping"), what="Syncthing's start")

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait(PATIENCE)
            self.process = None

    def scan(self):
        """Scan now, as the periodic rescan does.  Returns false if the folder is unusable."""
        try:
            self.call("POST", "db/scan?folder=test")
        except urllib.error.HTTPError:
            return False
        return True

    def status(self):
        return self.call("GET", "db/status?folder=test")
