# SPDX-License-Identifier: MIT
"""An OpenSSH server with a key of its own and the default ciphers."""

import os
import shutil
import socket
import subprocess
from pathlib import Path

import devices
from meter import wait_until


class Server:
    """Create it inside Daemons.starting(), so that its CPU time counts."""

    def __init__(self, home: Path, address: str = "127.0.0.1") -> None:
        self.address, self.port, self.host = address, next(devices.ports), f"root@{address}"
        self.key = key = home / "key"
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
        (home / "sshd_config").write_text(
            f"ListenAddress {address}:{self.port}\nHostKey {key}\nAuthorizedKeysFile {key}.pub\n"
            "StrictModes no\nPidFile none\nPasswordAuthentication no\nPermitUserRC no\n"
            f"SetEnv HOME={home}\n"  # so that a remote command runs no start-up files of root
            "LogLevel QUIET\nSubsystem sftp internal-sftp\n")
        self.client_config = home / "ssh_config"
        self.client_config.write_text(
            f"Port {self.port}\nIdentityFile {key}\nIdentityAgent none\nBatchMode yes\n"
            "StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n")
        os.makedirs("/run/sshd", exist_ok=True)
        subprocess.run([shutil.which("sshd") or "sshd", "-f", home / "sshd_config"], check=True)
        wait_until("sshd", self.listens)

    def listens(self) -> bool:
        with socket.socket() as client:
            return client.connect_ex((self.address, self.port)) == 0
