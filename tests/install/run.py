#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Install peerfs on clean Debian systems by the documented commands, and use it there.

    tests/install/run.py [--suite trixie] DIR [PART...]

The parts run in this order.  Each has a new system, and leaves its products in DIR.

    clone     Clones these sources from a git URL and runs the README's command.  Then makes the
              tarball, builds the package from it, runs lintian, and upgrades to a later version.
    tarball   Builds, installs and uninstalls the tarball as docs/install.md says.
    package   Installs the package without a compiler.  Then upgrades, removes and purges it.
    readme    Runs scripts/quickstart, scripts/check and scripts/install as a user with sudo.
    older     Runs the last two with old optional libraries, and without user namespaces.
    home      Follows the scripts' advice without apt-get, and installs into a home directory.
    released  Installs the packages of scripts/release as docs/install.md says.
    recipes   Follows the recipes for Samba and WebDAV with those packages.
    portable  Installs, upgrades and removes the portable tarball without root.
    container Builds the Containerfile with buildah, and runs compose.yaml with podman and crun.
    arm64     Runs the arm64 tarball under qemu as a peer, and checks the arm64 packages.

The last five need an amd64 machine.  They run scripts/release unless DIR has its products.
For a quicker run, set CFLAGS=-O0 DEB_BUILD_OPTIONS="nocheck noautodbgsym".

Needs root and mmdebstrap.  The exit status is 77 if this machine cannot run such a system.
"""

import argparse
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "lib"))
os.environ.update(PYTHONPATH=sys.path[0], PYTHONDONTWRITEBYTECODE="1")  # for process 1

import emulated  # noqa: E402
import gateways  # noqa: E402
from clean_debian import BUILD_SETTINGS, CACHE, EXCHANGE, PATH, TREES, booted  # noqa: E402
from devices import PATIENCE, SOURCE, eventually, skip  # noqa: E402
from machine import sh  # noqa: E402

TOP = pathlib.Path(SOURCE)
VERSION = re.search(r"AC_INIT\(\[peerfs\], \[(.*?)\]", (TOP / "configure.ac").read_text())[1]
LATER = VERSION + ".1"
# The test's commands run outside the control groups of the system.
CONTAINERS_CONF = """[containers]
cgroups = "disabled"
log_driver = "k8s-file"
[engine]
runtime = "crun"
"""
AS_HELPER = "sudo -Hu peerfs "
OLD_CURL_PACKAGE = """Package: libcurl4-openssl-dev
Version: 7.81
Architecture: all
Maintainer: nobody
Description: an old version
"""
OLD_CURL_MODULE = "Name: libcurl\nDescription: an old version\nVersion: 7.81\n"
HIDDEN_PACKAGES = """Package: libcurl4-openssl-dev libngtcp2*-dev
Pin: release o=Debian
Pin-Priority: -1
"""


def documented(page, heading):
    """Return the indented blocks of a section of a page, as shell scripts."""
    section = (TOP / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return [re.sub(r"(?m)^    ", "", block).strip()
            for block in re.findall(r"(?m)(?:^    .*\n)+", section)]


def publish_sources(repository):
    """Commit the working tree to a new repository, so that uncommitted changes are tested too."""
    shutil.rmtree(repository, ignore_errors=True)
    sh("git", "init", "--quiet", "--bare", "--initial-branch=main", repository)
    git = ["git", "-C", SOURCE, "--git-dir", repository, "--work-tree", SOURCE,
           "-c", "user.name=check", "-c", "user.email=check@localhost"]
    sh(*git, "add", "--all")
    sh(*git, "commit", "--quiet", "--no-gpg-sign", "--message", "Sources under test")
    sh("chown", "-R", "--reference", os.path.dirname(repository), repository)


def expect_text(system, user, name, text):
    eventually(lambda: system.succeeds(user, f'test "$(cat Documents/{name})" = "{text}"'),
               what=f'"{text}" in {name} of {user}')


def check_server_program(system):
    """The command finds peerfs-web, and that finds its libraries."""
    request = ("exec 3<>/dev/tcp/127.0.0.1/27190; "
               r"printf 'GET /metrics HTTP/1.0\r\nHost: 127.0.0.1:27190\r\n\r\n' >&3; "
               "grep -x 'peerfs_up 1' <&3")
    pid = system.run("alice", "peerfs metrics --listen 127.0.0.1:27190 &>/dev/null & echo $!")
    eventually(lambda: system.succeeds("alice", request), what="the metrics")
    system.run("alice", "kill " + pid)


def share(system):
    """Make the two users devices of one folder, and pass a file in each direction."""
    assert system.run("alice", "peerfs version") == "peerfs " + VERSION
    system.run("alice", "mkdir Documents; echo from alice >Documents/first; "
                        "peerfs create docs ~/Documents --adopt")
    invitation = system.run("alice", "peerfs invite docs --print 2>/dev/null")
    system.run("bob", "peerfs init --name bob; "
                      f"peerfs join {invitation} ~/Documents --at 127.0.0.1")
    expect_text(system, "bob", "first", "from alice")
    system.run("bob", "echo from bob >Documents/second")
    expect_text(system, "alice", "second", "from bob")
    check_server_program(system)


def main_job(system):
    """Read a file on demand, and restore it after another device has deleted it."""
    compare = "seq 300000 | cmp - Documents/numbers"
    share(system)
    system.run("alice", "peerfs keep docs all; seq 300000 >Documents/numbers")
    eventually(lambda: system.succeeds("bob", compare), what="the file of alice")
    system.run("bob", "peerfs keep docs none; peerfs wait docs --copies 1")
    system.run("bob", "peerfs evict Documents/numbers")
    assert system.run("bob", "peerfs du --local Documents/numbers").startswith("0 ")
    system.run("bob", compare + "; rm Documents/numbers")
    eventually(lambda: system.succeeds("alice", "test ! -e Documents/numbers"), what="the deletion")
    system.run("alice", "peerfs restore Documents/numbers; " + compare)


def reach_processes(system):
    return set(system.run("root", "grep -slx peerfs-reach /proc/[0-9]*/comm || :").split())


def await_reach(system, user, state, prefix=""):
    """Wait for this state of the search.  "idle" is the answer of a peerfs-reach without work."""
    def current():
        status = json.loads(system.output(user, prefix + "peerfs status --json") or "{}")
        return status.get("dht", {}).get("state")

    eventually(lambda: current() == state, what=f'the state "{state}"', pause=0.5)


def turn_reach_on(system, user, prefix=""):
    await_reach(system, user, "off", prefix)
    assert not reach_processes(system)
    system.run(user, f"{prefix}peerfs config set device.dht_nodes 127.0.0.1:6881; "
                     f"{prefix}peerfs config set device.dht yes")
    await_reach(system, user, "idle", prefix)


def daemon_version(system, user, prefix=""):
    return re.search(r", version (\S+),", system.run(user, prefix + "peerfs daemon status"))[1]


def is_mounted(system, user):
    return system.succeeds("root", f"grep -q ' /home/{user}/Documents ' /proc/mounts")


def clone(system, exchange):
    install = documented("README.md", "Install")[0]
    publish_sources(exchange + "/peerfs.git")
    system.run("alice", "sudo apt-get update; sudo apt-get install git", online=True)
    system.run("alice", f"git clone file://{EXCHANGE}/peerfs.git; cd peerfs; {install}",
               online=True)
    assert system.run("alice", "git -C peerfs status --short") == ""
    share(system)
    turn_reach_on(system, "bob")

    system.run("alice", "sudo apt-get install lintian; sudo apt-get build-dep ./peerfs",
               online=True)
    system.run("alice", f"rm -f {EXCHANGE}/peerfs[-_]*; git clone peerfs dist; cd dist; "
                        f"autoreconf -fi; ./configure -q; make -s dist; cp *.tar.xz {EXCHANGE}")
    system.run("alice", f"tar -xf {EXCHANGE}/peerfs-{VERSION}.tar.xz; cd peerfs-{VERSION}; "
                        "diff -r debian ../peerfs/debian; dpkg-buildpackage --no-sign")
    system.run("alice", f"cp peerfs{{,-s3,-tray}}_{VERSION}_*.deb {EXCHANGE}; "
                        "lintian --no-override --display-info --fail-on error,warning *.changes")

    system.run("alice", f"cd peerfs; sed -i '/^AC_INIT/s/{VERSION}/{LATER}/' configure.ac; "
                        f"sed -i '1s/{VERSION}/{LATER}/' debian/changelog; {install}\n"
                        f"cp peerfs_{LATER}_*.deb {EXCHANGE}", online=True)
    system.run("alice", "peerfs daemon restart")
    assert daemon_version(system, "alice") == LATER


def build_dependencies():
    return sh(TOP / "scripts/packages", "--debian", "build", "optional").split()


def tarball(system, _exchange):
    build = documented("docs/install.md", "Other distributions")[0].split(" && ", 1)[1]
    enter = f"cd peerfs-{VERSION}; "
    names = [name for name in build_dependencies() if not name.startswith("auto")]
    system.run("root", "apt-get update; apt-get install xz-utils " + " ".join(names), online=True)
    assert not system.succeeds("alice", "command -v autoconf"), "a tarball must not need autoconf"
    system.run("alice", f"tar -xf {EXCHANGE}/peerfs-{VERSION}.tar.xz; {enter}{build}")
    share(system)
    system.run("alice", "peerfs autostart on; systemctl --user is-active peerfs")
    assert "make uninstall" in system.run("alice", enter + "scripts/install && exit 1; :")

    for user in "alice", "bob":
        system.run(user, "peerfs daemon stop")
    system.run("alice", enter + "sudo make -s uninstall")
    assert system.run("root", "find /usr/local -type f") == ""

    # NEWS says that the package can then take the place of this installation.
    system.run("alice", f"cd {EXCHANGE}; " + package_command(VERSION), online=True)
    system.run("alice", "systemctl --user daemon-reload; peerfs autostart on; "
                        "systemctl --user is-active peerfs")
    expect_text(system, "alice", "first", "from alice")


def package_command(version):
    """Return the command that installs the main package, in one of the two versions in DIR."""
    return f"sudo apt-get install ./peerfs_{version}_*.deb"


def check_contents(system):
    other_packages = "peerfs-reach", "peerfs-s3", "peerfs-tray"
    pages = [f"/usr/share/man/man{page.name[-1]}/{page.name}.gz"
             for page in TOP.glob("man/*.[1-8]") if page.stem not in other_packages]
    guides = [f"/usr/share/doc/peerfs/{name}" for name in ("NEWS", "start.md")]
    completions = ["/usr/share/bash-completion/completions/peerfs",
                   "/usr/share/zsh/vendor-completions/_peerfs",
                   "/usr/share/fish/vendor_completions.d/peerfs.fish"]
    system.run("root", "ls " + " ".join(pages + guides + completions))
    system.run("root", "systemd-analyze verify --man=no peerfs@bob.service peerfs-helper.service")
    for query in "peerfs-helper", "peerfs@bob", "--global peerfs":
        assert system.run("root", f"systemctl is-enabled {query} || :") == "disabled"


def check_tray_package(system):
    """The optional package has the tray and its manual page, and gets the Python that it needs."""
    assert not system.succeeds("root", "command -v peerfs-tray")
    system.run("alice", f"sudo apt-get install {EXCHANGE}/peerfs-tray_{VERSION}_*.deb", online=True)
    assert "is started by peerfs" in system.run("alice", "peerfs-tray --help 2>&1 || :")
    system.run("root", "ls /usr/share/man/man1/peerfs-tray.1.gz; dpkg --purge peerfs-tray")


def check_s3_package(system):
    """The optional package has the program that links libcurl, and its manual page."""
    assert not system.succeeds("root", "command -v peerfs-s3")
    assert "curl" not in system.run("root", "dpkg-query -W -f '${Depends}' peerfs")
    system.run("alice", f"sudo apt-get install {EXCHANGE}/peerfs-s3_{VERSION}_*.deb", online=True)
    assert system.run("root", "peerfs-s3 --version") == "peerfs-s3 " + VERSION
    system.run("root", "ls /usr/share/man/man8/peerfs-s3.8.gz; dpkg --purge peerfs-s3")


def add_helper(system):
    """Set up the helper's unit as docs/teams.md does."""
    invitation = system.run("alice", "peerfs invite docs --print --role helper 2>/dev/null")
    system.run("root", "useradd --system -m -d /var/lib/peerfs peerfs; cd /; "
                       f"{AS_HELPER}peerfs init --name server; "
                       "systemctl enable --now peerfs-helper; "
                       f"{AS_HELPER}peerfs join {invitation} --at 127.0.0.1")


def check_upgrade(system):
    """Upgrade while each user writes to an open file.  bob's daemon is in a system unit."""
    script = "exec 3>Documents/log-{}; printf before >&3; echo; read; echo ' after' >&3"
    writers = {user: system.start(user, script.format(user), stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE) for user in ("alice", "bob")}
    assert all(writer.stdout.readline() for writer in writers.values())
    mounts = system.run("root", "grep fuse.peerfs /proc/self/mountinfo")
    system.run("alice", "mkdir -p .config/systemd/user; cd .config/systemd/user; "
                        "printf '[Service]\nExecStart=sleep inf\n' >peerfs-web.service; "
                        "systemctl --user daemon-reload; systemctl --user start peerfs-web")
    web_pid = "systemctl --user show --value --property MainPID peerfs-web"
    old_pid = system.run("alice", web_pid)

    output = system.run("alice", f"cd {EXCHANGE}; " + package_command(LATER))
    assert system.run("alice", web_pid) not in (old_pid, "0")
    assert system.run("bob", "systemctl --user is-active peerfs-web || :") == "inactive"
    assert re.findall(r"run as (\w+): peerfs daemon restart", output) == ["alice"]
    assert daemon_version(system, "bob") == LATER
    assert daemon_version(system, "root", "cd /; " + AS_HELPER) == LATER
    assert "Run: peerfs daemon restart" in system.run("alice", "peerfs daemon status")
    system.run("alice", "peerfs daemon restart")
    assert daemon_version(system, "alice") == LATER

    assert system.run("root", "grep fuse.peerfs /proc/self/mountinfo") == mounts
    for writer in writers.values():
        writer.communicate("\n", timeout=PATIENCE)
        assert writer.returncode == 0
    expect_text(system, "alice", "log-bob", "before after")
    expect_text(system, "bob", "log-alice", "before after")


def check_removal(system):
    """Removing stops the units and unmounts.  After a purge, a new installation has every file."""
    checksums = "find /home /var/lib/peerfs -type f -exec sha256sum {} + | sort | sha256sum"
    said = system.run("alice", "sudo apt-get remove peerfs")
    assert "keeps running" not in said and "To get the files back" in said
    assert not is_mounted(system, "alice") and not is_mounted(system, "bob")
    assert not system.succeeds("root", "grep -sqx peerfsd /proc/[0-9]*/comm")
    before = system.run("root", checksums)
    system.run("alice", "sudo dpkg --purge peerfs")
    assert system.run("root", checksums) == before
    assert system.run("root", "find /usr -name '*peerfs*'") == ""

    system.run("alice", f"cd {EXCHANGE}; " + package_command(LATER))
    for user in "bob", "alice":
        system.run(user, "peerfs daemon start")
        assert system.run(user, "cat Documents/{first,second}") == "from alice\nfrom bob"
    system.run("root", "cd /; systemctl start peerfs-helper; "
                       f"{AS_HELPER}peerfs daemon status | grep docs")


def check_own_daemon(system):
    """bob has started a daemon without systemd.  It survives a purge, and the advice stops it."""
    advice = re.findall(r"run as (\w+): .*then: (kill \d+)",
                        system.run("alice", "sudo apt-get purge peerfs"))
    assert [user for user, _ in advice] == ["bob"]
    expect_text(system, "bob", "second", "from bob")
    system.run("bob", "fusermount3 -u Documents; " + advice[0][1])
    eventually(lambda: not system.succeeds("root", "grep -sqx peerfsd /proc/[0-9]*/comm"),
               what="the end of the daemon")


def package(system, _exchange):
    system.run("alice", f"sudo apt-get update; cd {EXCHANGE}; " + package_command(VERSION),
               online=True)
    assert not system.succeeds("alice", "command -v gcc")
    check_contents(system)
    check_s3_package(system)
    check_tray_package(system)
    share(system)
    system.run("alice", "peerfs autostart on; test ! -e .config/peerfs/peerfs.service")
    system.run("root", "systemctl enable --now peerfs@bob")
    add_helper(system)
    check_upgrade(system)
    check_removal(system)
    check_own_daemon(system)


def unpack_sources(system, exchange, *users):
    """Give the users the sources in ~/peerfs, without git."""
    shutil.rmtree(exchange + "/sources", ignore_errors=True)
    sh(TOP / "scripts/copy-sources", exchange + "/sources")
    for user in users:
        system.run(user, f"cp -r {EXCHANGE}/sources peerfs")


def run_quickstart(system, user):
    said = system.run(user, "cd peerfs; scripts/quickstart; scripts/quickstart --clean")
    assert "up to date and safe" in said


def readme(system, exchange):
    unpack_sources(system, exchange, "alice")
    system.connect_apt()
    system.allow_user_namespaces()
    run_quickstart(system, "alice")
    said = system.run("alice", "cd peerfs; scripts/check")
    assert "NOT TESTED" not in said and "it needs" not in said
    assert "Built without" not in system.run("alice", "cd peerfs; scripts/install")
    main_job(system)


def older(system, exchange):
    """libcurl is too old, and ngtcp2 is missing.  As on Ubuntu 24.04, the mount tests need
    root."""
    unpack_sources(system, exchange, "alice")
    system.connect_apt()
    system.run("root", f"""mkdir -p old/DEBIAN old/usr/share/pkgconfig
        printf %s {shlex.quote(OLD_CURL_PACKAGE)} >old/DEBIAN/control
        printf %s {shlex.quote(OLD_CURL_MODULE)} >old/usr/share/pkgconfig/libcurl.pc
        printf %s {shlex.quote(HIDDEN_PACKAGES)} >/etc/apt/preferences
        dpkg-deb --build old; dpkg --install old.deb""")
    said = system.run("alice", "cd peerfs; scripts/check")
    assert "skipped: peerfs-s3" in said and "skipped: peerfs-reach" in said
    assert "forbids user namespaces" in said
    command = re.search(r"The mount tests were skipped\. To run them, run: (.*)", said)[1]
    assert "NOT TESTED" not in system.run("alice", "cd peerfs; " + command)

    said = system.run("alice", "cd peerfs; scripts/install")
    assert sorted(re.findall(r"Built without (\S+)", said)) == ["peerfs-reach", "peerfs-s3"]
    assert system.run("alice", "cd peerfs; ls *.deb | cut -d _ -f 1 | sort").split() == [
        "peerfs", "peerfs-nautilus", "peerfs-tray"]
    share(system)


def home(system, exchange):
    """The system seems to have dnf in place of apt-get.  bob may not use sudo."""
    unpack_sources(system, exchange, "alice", "bob")
    system.run("root", "mv /usr/bin/apt-get /root; ln -s false /usr/bin/dnf")
    for script in "quickstart", "check", "install":
        said = system.run("alice", f"cd peerfs; scripts/{script} && exit 1; :")
        (command,) = re.findall(r"sudo dnf install .*", said)
        assert " autoconf " in command and " 'pkgconfig(fuse3)' " in command
        assert "apt-get" not in said and "not found" not in said
    system.run("root", "./apt-get update; ./apt-get install " + " ".join(build_dependencies()),
               online=True)

    system.run("bob", "cd peerfs; " + documented("docs/install.md", "Other distributions")[1])
    run_quickstart(system, "bob")  # The sources now contain a build.
    said = system.run("alice", "cd peerfs; scripts/install")
    share(system)
    system.run("alice", "peerfs daemon stop; cd peerfs; " + re.search(".*make uninstall", said)[0])
    assert system.run("root", "find /usr/local -type f") == ""

    system.run("bob", "peerfs autostart on; systemctl --user cat peerfs-web >/dev/null")
    system.power_off()
    system.power_on()
    expect_text(system, "bob", "first", "from alice")
    eventually(lambda: system.succeeds("bob", "systemctl --user is-active peerfs"), what="the unit")


def release(exchange, kind, arch):
    """Return the name of a directory that scripts/release has written.  Run it if necessary."""
    name, builder = f"{kind}-{arch}", "debian12" if kind == "portable" else kind
    if not os.path.exists(f"{exchange}/{name}/SHA256SUMS"):
        subprocess.run([TOP / "scripts/release", exchange, builder, arch], check=True, env={
            **os.environ, **BUILD_SETTINGS, "CCACHE_DIR": TREES + "/bookworm.cache/ccache"})
    return name


def system_name(system):
    return "debian" + system.run("root", ". /etc/os-release; echo $VERSION_ID")


def install_released(system, exchange):
    """Install the packages for this system.  Return the documented command."""
    directory = release(exchange, system_name(system), "amd64")
    command = documented("docs/install.md", "Packages for other computers")[0]
    system.run("alice", f"sudo apt-get update; cp {EXCHANGE}/{directory}/* .; {command}",
               online=True)
    return command


def check_reach_package(system):
    """peerfs-reach survives a power cut and an upgrade.  Its removal disturbs no daemon."""
    install = "sudo apt-get install --reinstall ./peerfs-reach_*.deb"
    assert "ngtcp2" not in system.run("root", "dpkg-query -W -f '${Depends}' peerfs")
    system.run("root", "ls /usr/share/man/man8/peerfs-reach.8.gz")
    system.run("bob", "peerfs autostart on")
    system.run("alice", "peerfs autostart on")
    turn_reach_on(system, "bob")
    system.power_off()
    system.power_on()
    await_reach(system, "bob", "idle")
    expect_text(system, "bob", "first", "from alice")

    daemon = "systemctl --user show --value --property MainPID peerfs"
    old_daemon, old_processes = system.run("bob", daemon), reach_processes(system)
    system.run("alice", install)
    eventually(lambda: not old_processes & reach_processes(system), what="the old program's end")
    await_reach(system, "bob", "idle")
    system.run("alice", "sudo apt-get purge peerfs-reach")
    await_reach(system, "bob", "no_program")
    eventually(lambda: not reach_processes(system), what="the end of peerfs-reach")
    assert system.run("root", "find /usr -name 'peerfs-reach*'") == ""
    system.run("alice", install)
    await_reach(system, "bob", "idle")
    assert system.run("bob", daemon) == old_daemon

    system.run("alice", "sudo apt-get remove peerfs")
    eventually(lambda: not reach_processes(system), what="the end of peerfs-reach")


def released(system, exchange):
    command = install_released(system, exchange)
    assert not system.succeeds("alice", "command -v gcc")
    assert system.run("alice", "awk '{print $2}' SHA256SUMS | sort") == system.run(
        "alice", "ls *.deb | sort")
    check_contents(system)
    main_job(system)
    system.run("alice", "sudo apt-get install ./peerfs-s3_*.deb; "
                        "sudo apt-get --simulate install ./peerfs-nautilus_*.deb", online=True)
    assert system.run("root", "peerfs-s3 --version") == "peerfs-s3 " + VERSION
    check_reach_package(system)

    said = system.run("alice", f"echo damage >>peerfs_*.deb; {{ {command}; }} && exit 1; :")
    assert "FAILED" in said and "Reading package lists" not in said


def recipes(system, exchange):
    install_released(system, exchange)
    gateways.create_team(system)
    gateways.samba(system)
    gateways.webdav(system)


def install_portable(system, exchange, *users):
    directory = release(exchange, "portable", "amd64")
    system.run("root", "apt-get update; apt-get install fuse3", online=True)
    for user in users:
        system.run(user, f"cp {EXCHANGE}/{directory}/* .; "
                   + documented("docs/install.md", "The portable tarball")[0])


def portable(system, exchange):
    install_portable(system, exchange, "alice", "bob")
    system.run("bob", "test -x .local/bin/peerfs-tray")
    loaded = system.run("bob", "ldd .local/bin/peerfs .local/sbin/*")
    assert set(re.findall(r"lib(\S+)\.so\S* => (?!/home/bob)", loaded)) <= {
        "c", "m", "dl", "rt", "pthread", "resolv", "expat"}
    assert system.run("bob", ".local/sbin/peerfs-s3 --version") == "peerfs-s3 " + VERSION
    units = system.run("bob", "cat .local/*/systemd/*/*.service >units; "
                              "grep -E '/usr/(s?bin|share)/peerfs' units || :")
    assert not units, "a unit names a file outside the prefix"
    system.run("bob", "grep -q LGPL .local/share/doc/peerfs/licences/libfuse3-3")
    main_job(system)
    turn_reach_on(system, "bob")
    system.run("bob", "peerfs autostart on; systemctl --user is-active peerfs; "
                      "exec 3>Documents/log; peerfs-*/install; peerfs daemon restart; echo new >&3")
    expect_text(system, "alice", "log", "new")
    await_reach(system, "bob", "idle")
    assert not system.succeeds("bob", "peerfs-*/install --remove")
    system.run("bob", "peerfs autostart off; peerfs daemon stop; peerfs-*/install --remove")
    assert system.run("bob", "find .local -type f -not -path '.local/share/peerfs/*'") == ""
    eventually(lambda: not reach_processes(system), what="the end of peerfs-reach")

    system.run("root", "/home/bob/peerfs-*/install; systemctl enable --now peerfs@bob")
    expect_text(system, "bob", "first", "from alice")


def build_image(system, exchange):
    """Build the image on a minimal Debian with ccache, in place of the one from a registry."""
    subprocess.run([TOP / "scripts/distro-tree", "make", "bookworm", "ccache"], check=True,
                   env=dict(os.environ, PEERFS_TREES=CACHE + "/base"))
    sh("tar", "-cf", exchange + "/base.tar", "-C", CACHE + "/base/bookworm", ".")
    unpack_sources(system, exchange)
    settings = shlex.join(f"--env={name}={value}" for name, value in
                          {**BUILD_SETTINGS, "PATH": PATH + ":/usr/sbin"}.items())
    system.run("root", f"""apt-get install buildah crun podman docker-compose
        echo {shlex.quote(CONTAINERS_CONF)} >/etc/containers/containers.conf
        base=$(buildah from scratch); buildah add $base {EXCHANGE}/base.tar
        buildah copy $base /etc/apt/apt.conf.d/90check /etc/apt/apt.conf.d/
        buildah config {settings} $base; buildah commit --rm $base localhost/base
        cd {EXCHANGE}/sources
        buildah build --format docker -f packaging/Containerfile -t peerfs --pull-never \\
            --build-arg BASE=localhost/base --isolation chroot -v $CCACHE_DIR:$CCACHE_DIR .""",
               online=True)


def container(system, exchange):
    compose = f"cd {EXCHANGE}/sources/packaging; docker-compose -H unix:///run/podman/podman.sock"
    name = "packaging_peerfs_1"

    def await_start():
        eventually(lambda: system.succeeds("root", f"podman logs {name} | grep 'serving until'"),
                   what="the container's start", pause=1)
        system.run("root", f"podman logs {name}; podman healthcheck run {name}")

    def stop():
        assert system.run("root", f"podman stop -t {PATIENCE} {name} >/dev/null; "
                                  f"podman wait {name}") == "0"
        system.run("root", f"podman rm {name}")

    install_portable(system, exchange, "alice")
    build_image(system, exchange)
    invitation = invite(system)
    system.run("root", f"echo {invitation} >{EXCHANGE}/sources/packaging/invitation; "
                       f"systemctl start podman.socket; {compose} up -d --no-build")
    await_start()
    status = system.run("root", f"podman exec {name} grep -E 'Uid|CapBnd' /proc/1/status")
    assert "Uid:\t1000" in status and "CapBnd:\t0000000000000000" in status
    eventually(lambda: system.succeeds("alice", "peerfs wait docs --copies 1"), what="the copy")
    turn_reach_on(system, "root", f"podman exec {name} ")
    system.run("alice", "peerfs evict docs; seq 30000 | cmp - Documents/numbers")
    stop()

    system.run("alice", "peerfs daemon stop")
    system.run("root", f"podman run -d --name {name} --network host -v packaging_data:/data "
                       "--device /dev/fuse --cap-add SYS_ADMIN localhost/peerfs")
    await_start()
    system.run("root", f"podman exec {name} sh -c 'seq 30000 | cmp - /mnt/docs/numbers'")
    stop()


def invite(system):
    """Create alice's folder, and return an invitation to it."""
    system.run("alice", "peerfs init --listen 127.0.0.1:27182; peerfs create docs ~/Documents; "
                        "seq 30000 >Documents/numbers")
    return system.run("alice", "peerfs invite docs --print 2>/dev/null")


def arm64(system, exchange):
    fill = "head -c 3000000 /dev/urandom >Documents/{0}; sha256sum Documents/{0} >Documents/{0}.sum"
    (path,) = pathlib.Path(exchange, release(exchange, "portable", "arm64")).glob("*.tar.gz")
    packages = release(exchange, system_name(system), "arm64")
    system.run("root", "dpkg --add-architecture arm64")
    install_portable(system, exchange, "alice")
    system.run("root", f"apt-get --simulate install {EXCHANGE}/{packages}/*_arm64.deb")
    invitation = invite(system)
    system.run("alice", fill.format("größe"))
    with emulated.board(system, path) as pi:
        assert pi.run("uname -m") == "aarch64"
        pi.run("/peerfs-*/install; .local/sbin/peerfs-s3 --version; "
               f"peerfs join {invitation} Documents --keep --at {emulated.HOST}")
        eventually(lambda: system.succeeds("alice", "peerfs wait docs --copies 1"), what="the copy")
        pi.run("sha256sum -c Documents/größe.sum; " + fill.format("ärm"))
        pi.run("exec 3>Documents/log; peerfs daemon restart 3>&-; echo restarted >&3")
        expect_text(system, "alice", "log", "restarted")
        eventually(lambda: system.succeeds("alice", "sha256sum -c Documents/ärm.sum"))
        # Linux 6.1 confines files and system calls, but not sockets.
        assert "the sandbox does not restrict abstract" in pi.run("peerfs doctor --timeout 2m || :")
        pi.run("peerfs daemon stop; peerfs fsck docs")


PARTS = {part.__name__: part for part in (clone, tarball, package, readme, older, home, released,
                                          recipes, portable, container, arm64)}


def main():
    parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--suite", default="trixie", help="the Debian release")
    parser.add_argument("directory", metavar="DIR", type=os.path.abspath)
    parser.add_argument("parts", metavar="PART", nargs="*", default=list(PARTS))
    arguments = parser.parse_args()
    exchange = arguments.directory + "/exchange"
    if not set(arguments.parts) <= set(PARTS):
        parser.error("the parts are: " + ", ".join(PARTS))
    if os.geteuid() != 0 or not os.path.exists("/dev/fuse") or not shutil.which("mmdebstrap"):
        skip("needs root, /dev/fuse and mmdebstrap")
    if ({"tarball", "package"} & set(arguments.parts) and "clone" not in arguments.parts
            and not list(pathlib.Path(exchange).glob(f"*_{LATER}_*.deb"))):
        parser.error(f"there is no package in {exchange}. Run the part clone first.")
    os.umask(0o022)
    os.makedirs(exchange, exist_ok=True)
    for name in filter(arguments.parts.__contains__, PARTS):
        with booted(arguments.suite, f"{arguments.directory}/{name}", exchange) as system:
            PARTS[name](system, exchange)
        print("PASS:", name, flush=True)


if __name__ == "__main__":
    try:
        main()
    except unittest.SkipTest as reason:
        print("SKIP:", reason)
        sys.exit(77)
