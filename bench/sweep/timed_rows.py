# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""The kinds of row: queries, jobs, requests to the page, and calls of the file system."""

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from webpage import hexed
from world import Failure, Work, World


class Row(NamedTuple):
    """A row works whichever earlier rows of its scene have run.  Only work and reference count."""

    name: str
    work: Work
    is_job: bool  # it runs once, and the work that the daemons postpone counts too
    reference: Work = ""  # similar work on the plain disk
    before: Work = ""
    after: Work = ""
    aim: str = ""


def touch(world: World) -> None:
    """Change the folder, as its users do between two commands.  This voids cached answers."""
    (world.a.mount / "note").write_text(os.urandom(8).hex())


def query(command: str, before: Work = touch, **more: Any) -> Row:
    return Row(command, command, False, before=before, **more)


def queries(*commands: str) -> list[Row]:
    return [query(command) for command in commands]


def job(command: str, name: str = "", **more: Any) -> Row:
    return Row(name or command, command, True, **more)


def call(name: str, work: Callable[[Path, int], object], before: str = "") -> Row:
    """Run work(directory, count) in the mount and on the plain disk.

    Both have a new directory, in which the shell command before has run, with the count in $N.
    """
    def prepare(world: World) -> None:
        world.shell(f"N={world.count // 10}; for top in $A $PLAIN; do rm -rf $top/calls; "
                    f"mkdir $top/calls; cd $top/calls; {before or ':'}; done")

    return Row(name, lambda world: work(world.a.mount / "calls", world.count // 10), True,
               lambda world: work(world.plain / "calls", world.count // 10), prepare)


class Page(NamedTuple):
    """A client of the page or of the phone's server.  Paths are relative to the folder."""

    server: Any

    def ask(self, route: str, path: str | None = None, **parameters: object) -> Any:
        if path is not None:
            parameters["path_hex"] = hexed(os.path.join("docs", path).rstrip("/"))
        status, _, body = self.server.request("POST", f"/api/{route}", json.dumps(parameters))
        if status != 200:
            raise Failure(f"{route}: status {status}")
        answer = json.loads(body)
        if "error" in answer or answer.get("exit"):
            raise Failure(f"{route}: {answer}")
        return answer

    def get(self, url: str) -> None:
        if (status := self.server.get(url.removeprefix("."))[0]) != 200:
            raise Failure(f"a download ended with status {status}")

    def download(self, route: str, path: str) -> None:
        self.get(self.ask(route, path)["url"])

    def upload(self, path: str, size: int) -> None:
        self.ask("upload_check", path, size=size, keep_both=True)
        if (status := self.server.put(f"docs/{path}", os.urandom(size))) >= 300:
            raise Failure(f"an upload ended with status {status}")

    def search(self, words: str) -> None:
        answer = self.ask("search", "", words=words)
        while answer.get("more"):
            answer = self.ask("search", "", words=words, after_hex=answer["after_hex"])

    def delete(self, path: str) -> None:
        self.ask("delete", path, stamp=self.ask("delete", path, dry_run=True).get("stamp"))


def request(kind: str, name: str, work: Callable[[Page], object], is_job: bool = False,
            before: Work = touch, **more: Any) -> Row:
    def prepare(world: World) -> None:
        world.server(kind)
        world.do(before)

    return Row(f"{kind} {name}", lambda world: work(Page(world.server(kind))), is_job,
               before=prepare, **more)


def route(kind: str, name: str, path: str | None = None, **parameters: object) -> Row:
    """Time one request, which only reads."""
    return request(kind, f"{name} {path or ''}".strip(),
                   lambda page: page.ask(name, path, **parameters))
