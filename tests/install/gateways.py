# SPDX-License-Identifier: MIT
"""Follow the Samba and WebDAV recipes of docs/gateways.md, with a clean system's own servers.

alice is the gateway.  bob is the other member of the folder "team".
"""

import shlex

from devices import eventually
from transcript import recipe


def create_team(system):
    system.run("alice", "peerfs create team ~/team")
    invitation = system.run("alice", "peerfs invite team --print 2>/dev/null")
    system.run("bob", f"peerfs init --name bob; peerfs join {invitation} ~/team --at 127.0.0.1")


def exchange(system, directory, put, get):
    """Upload the file "note" with the command put, and download bob's edit with the command get."""
    path = f"team/{directory}/note"
    system.run("root", "echo uploaded >note")
    eventually(lambda: system.succeeds("root", put), what=put)
    eventually(lambda: system.succeeds("bob", f"grep -x uploaded {path} && echo edited >{path}"),
               what="the upload on the other member")
    eventually(lambda: system.succeeds("root", get + "; grep -x edited note"), what=get)


def samba(system):
    client = "smbclient -U bob%secret //127.0.0.1/team -c "
    system.run("root", "systemctl mask nmbd")  # Its start waits for a network other than loopback.
    system.run("root", "apt-get install samba samba-vfs-modules smbclient", online=True)
    system.run("root", "echo user_allow_other >>/etc/fuse.conf")
    system.run("alice", "peerfs config set folder.team.others yes; "
                        "peerfs umount team; peerfs mount team; mkdir ~/team/office")
    system.run("root", "printf 'secret\\nsecret\\n' | smbpasswd -sa bob; smbd --version")
    system.run("root", f"echo {shlex.quote(recipe('[team]'))} >>/etc/samba/smb.conf")
    exchange(system, "office", client + "'put note'", client + "'get note'")
    system.run("root", "systemctl stop smbd")


def webdav(system):
    client = "curl -fsS --cacert /home/alice/dav/cert.pem -u wendy:secret https://nas:8443/note "
    system.run("root", "apt-get install apache2-bin apache2-utils openssl curl", online=True)
    # systemd shares the mounts by itself, except in a container.
    system.run("root", "echo 127.0.0.1 nas >>/etc/hosts; mount --make-rshared /; apache2 -v")
    system.run("alice", 'htpasswd() { echo secret | command htpasswd -i "$@"; }\n'
               + recipe("mkdir "))
    exchange(system, "phones", client + "-T note", client + "-o note")
