# SPDX-License-Identifier: MIT
"""Small projects for real build tools, which need no network."""

import json
import os
import shutil
import subprocess
from typing import NamedTuple


class Project(NamedTuple):
    tools: list[str]
    files: dict[str, str]
    build: str  # a shell command
    outputs: list[str]  # the directories that it makes


PROJECTS = {
    "site": Project(["npm"], {
        ".gitignore": "node_modules/\ndist/\n",
        "package.json": json.dumps({"name": "site", "version": "1.0.0",
                                    "dependencies": {"pad": "file:vendor/pad"},
                                    "scripts": {"build": "node build.js"}}),
        "vendor/pad/package.json": json.dumps({"name": "pad", "version": "1.0.0"}),
        "vendor/pad/index.js": "module.exports = text => ` ${text} `;\n",
        "build.js": "const fs = require('fs');\nfs.mkdirSync('dist', {recursive: true});\n"
                    "fs.writeFileSync('dist/app.js', require('pad')(Math.random()));\n",
    }, "npm install -s --offline --install-links --no-audit --no-fund --no-update-notifier; "
       "npm run -s --no-update-notifier build", ["node_modules", "dist"]),
    "model": Project(["python3"], {
        ".gitignore": ".venv/\n__pycache__/\ndata/\n",
        "train.py": "import layers\n",
        "layers/__init__.py": "SIZE = 3\n",
    }, "python3 -m venv --without-pip .venv; .venv/bin/python train.py",
        [".venv", "layers/__pycache__"]),
    "tool": Project(["cmake", "make", "cc"], {
        ".gitignore": "/build\n",
        "CMakeLists.txt": "cmake_minimum_required(VERSION 3.31...4.4)\nproject(tool C)\n"
                          "add_executable(tool main.c)\n",
        "main.c": "int main(void) { return 0; }\n",
    }, "cmake -B build; cmake --build build; build/tool", ["build"]),
    "cli": Project(["cargo"], {
        ".gitignore": "/target\n",
        "Cargo.toml": '[package]\nname = "cli"\nversion = "0.1.0"\nedition = "2021"\n',
        "src/main.rs": "fn main() {}\n",
    }, "cargo run -q --offline", ["target"]),
}


def missing_tools() -> list[str]:
    return [tool for project in PROJECTS.values() for tool in project.tools
            if not shutil.which(tool)]


def shell(command: str, where: str, home: str) -> str:
    """Run a command without the user's configuration, and return its output."""
    environment = {"PATH": os.environ["PATH"], "HOME": home, "GIT_CONFIG_NOSYSTEM": "1",
                   "RUSTUP_HOME": os.environ.get("RUSTUP_HOME", os.path.expanduser("~/.rustup"))}
    for role in "AUTHOR", "COMMITTER":
        environment |= {f"GIT_{role}_NAME": "user", f"GIT_{role}_EMAIL": "user@example.org"}
    return subprocess.run(["sh", "-ec", command], cwd=where, env=environment, check=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True).stdout


def start(project: Project, top: str, home: str) -> None:
    """Write a project's files into a new git work tree, without committing them."""
    for name, text in project.files.items():
        os.makedirs(os.path.dirname(os.path.join(top, name)), exist_ok=True)
        with open(os.path.join(top, name), "w", encoding="utf-8") as file:
            file.write(text)
    shell("git init -qb main", top, home)
