# SPDX-License-Identifier: MIT
"""Read the shell sessions in a Markdown file, and compare their output with real output.

A session is a fenced block of the language "console".  A line such as "laptop$ ls" is a command on
the computer "laptop".  The lines up to the next command are its output.

Two outputs are equal if they differ only in the values that VARYING lists.  A later command may
repeat such a value, for example an invitation.  Values translates it to the one of the real run.
The line "[...]" in a page replaces one or more lines of output.
"""

import dataclasses
import datetime
import pathlib
import re

from devices import SOURCE

# These run in system/ (gateways.py, webdav.py, helper_unit.py), web/web_listen.py,
# members/people.py and watch/watch_problems.py.
RECIPE = re.compile(r"```\w+\n((?:\[team]|\[Service]|restrict,|location "
                    r"|\[Unit]|#!/bin/sh|mkdir |socat "
                    r"|peerfs (?:create|invite|join|wait) )[^`]*)```")
PROMPT = re.compile(r"([a-z]+)\$ (.+)")
TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d{3})?"
SIZE = r"[\d.]+ [KMGT]iB"
VARYING = {
    "time": TIME,
    "moment": r"(?:today|yesterday) at \d\d:\d\d",
    "copy_time": r"\d{4}-\d\d-\d\d \d{6}(?=\))",
    "code": r"(?<=peerfs join )\d+-[a-z]+-[a-z]+(?=\n| --at)",
    "words": r"(?<=shows:\n\n    )[a-z]+(?: [a-z]+){3}$",
    "invitation": r"peerfs1:\S+",
    "device_id": r"\b[0-9a-f]{16}\b",
    "offer_id": r"^[0-9a-f]{12}(?=  \S+ invites you )",
    "recovery_id": r"(?<=sheet-)[0-9a-f]{4}",
    "paper": r"(?:^ [1-9]  [a-z.].*\n)+",
    "asked": r"line \d word \d",
    "typed": r"(?<=to cancel: ).+",
    "both_folders": r'"Documents", "Pictures"|"Pictures", "Documents"',
    "process": r"(?<=, process )\d+",
    "free_space": SIZE + r"(?= free$| free[);]| are free)",
    # Each folder has its own chunk boundaries, and changes are batched by time.
    "store_size": r'(?:(?<=Store    )|(?<=store of "Documents" \()|(?<=journal: intact, ))' + SIZE,
    # The parts of a store depend on when background work ran.
    "store_parts": r"(?:^ +[\d.]+ (?:bytes?|[KMGT]iB)  [a-z].*\n)+",
    "freed": rf"(?:(?<=: freed )|(?<=the store takes )){SIZE}",
    "blocks": r"\d+(?= blocks intact)",
    # An alert also counts the few changes that its device made in the minutes before.
    "alerted": r"(?<=removed or rewrote 1,50)[1-9]",
}
ANY_VARYING = re.compile("|".join(f"(?P<{k}>{v})" for k, v in VARYING.items()), re.MULTILINE)


@dataclasses.dataclass
class Step:
    """A command, and the output that the document shows for it."""

    line: int
    computer: str
    command: str
    output: str = ""
    page: str = ""


def read_steps(markdown, page=""):
    """Return the commands of all sessions.  Any other code block is an error, as none runs it."""
    steps, start, previous = [], None, ""
    for number, line in enumerate(markdown.splitlines(), 1):
        if line.lstrip().startswith(("```", "~~~")):
            assert line == ("```" if start else "```console"), f"line {number}: not a session"
            start = None if start else number
        elif not start:
            assert previous or not line.startswith(("    ", "\t")), f"line {number}: not a session"
        elif prompt := PROMPT.fullmatch(line):
            steps.append(Step(number, *prompt.groups(), page=page))
        else:
            assert number > start + 1, f"line {number}: output without a command"
            steps[-1].output += line + "\n"
        previous = line
    assert not start, f"line {start}: the block does not end"
    return steps


def read_page(page):
    return pathlib.Path(SOURCE, page).read_text(encoding="utf-8")


def page_steps(page):
    """Return the commands of a page's sessions, without its recipes, which other tests run."""
    text = RECIPE.sub(lambda block: "\n" * block[0].count("\n"), read_page(page))
    return read_steps(text, page)


def recipe(start):
    """Return the recipe that starts like this."""
    text = read_page("docs/teams.md") + read_page("docs/gateways.md")
    (block,) = (b for b in RECIPE.findall(text) if b.startswith(start))
    return block


def mentioned_commands(markdown):
    """Return the words after "peerfs" of every command in the text, in code spans and sessions."""
    found = re.findall(r"(?:`|^ {4}|^[a-z]+\$ )peerfs\s+([a-z][^`#|\n]*)", markdown, re.MULTILINE)
    return [command.split() for command in found]


def as_displayed(text):
    """Return what remains on a terminal: no colours, no erased progress bars, no tabs."""
    lines = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", text).split("\n")
    return "\n".join(line.split("\r")[-1].expandtabs().rstrip() for line in lines)


def masked(text):
    """Replace each varying value with its name.  Drop the line that only older kernels cause."""
    text = re.sub(r"  skipped: the sandbox does not restrict .*\n( {11}.*\n)*", "", text)
    return ANY_VARYING.sub(lambda match: f"<{match.lastgroup}>", text)


def agrees(shown, real):
    """Compare two masked outputs."""
    return bool(re.fullmatch(r"(?:.*\n)+?".join(map(re.escape, shown.split("[...]\n"))), real))


class Values:
    """The real counterparts of the varying values that the document has shown so far."""

    def __init__(self):
        self.tokens = {}
        self.times = {}

    def learn(self, shown, real):
        """Pair the values of two outputs.  The real one may still be incomplete."""
        for old, new in zip(ANY_VARYING.finditer(shown), ANY_VARYING.finditer(real)):
            if old.lastgroup == new.lastgroup == "time":
                self.times[parse_time(old[0])] = parse_time(new[0])
            elif old.lastgroup in ("code", "invitation"):
                self.tokens[old[0]] = new[0]

    def translate(self, command):
        """Return the command with real values."""
        for shown, real in self.tokens.items():
            command = command.replace(shown, real)
        return re.sub(TIME, self._shift, command)

    def _shift(self, match):
        """Keep a time at the same distance from the nearest time that was shown."""
        time = parse_time(match[0])
        nearest = min(self.times, key=lambda shown: abs(shown - time))
        return (self.times[nearest] + (time - nearest)).isoformat(" ", "milliseconds")


def parse_time(text):
    return datetime.datetime.fromisoformat(text)
