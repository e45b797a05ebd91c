# SPDX-License-Identifier: MIT
"""The commands in the user pages work, and print what the pages show.

The commands run in order, on terminals of the computers that their prompts name.  A change needs
time to reach another device, so a command that does nothing new the second time is repeated until
its output matches.  Every other command runs once.
"""

import dataclasses
import difflib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

import pytest

import computers
import transcript
from devices import PEERFS, SOURCE, Device, eventually, skip, write
from network import Machine, switch
from routers import Gateway
from terminal import Terminal

START, EVERYDAY, ACCIDENTS = "docs/start.md", "docs/everyday.md", "docs/accidents.md"
PAGES = {page: transcript.read_page(page) for page in [
    "README.md", *(f"docs/{path.name}" for path in pathlib.Path(SOURCE).glob("docs/*.md"))]}
README = PAGES["README.md"]

EXIT_STATUS = {"cat ~/Documents/photos/hills.jpg > /dev/null": 1}
REPEATABLE = re.compile(r"(cat|ls|peerfs (changes|conflicts|devices|doctor|du|fetch|keep|pin|"
                        r"status|versions|wait|why))\b")
# These changes must reach so many other keepers before a later command, which runs only once.
COPIES_AFTER = {"touch ~/Documents/main.o": 2,  # tar fails if the directory changes
                "rm -r ~/Documents/mail": 2,  # reject counts the removals
                "peerfs reject laptop --yes | head -n 1": 1}  # fsck counts the files
WAITS_FOR_NEXT_COMMAND = {"peerfs invite"}
QUESTION = re.compile(r"\[[yY]/[nN]\] (.+)")
PAPER = "/mnt/usb/paper.txt"
# Copies share their chunks, and each hard link counts in the folder's size.  So 5,300 films of
# 200 MiB are a terabyte that needs no space.
FILMS = """
import os
os.chdir("Documents/photos")
for n in range(100):
    with open("wedding.mp4") as old, open(f"{n}-0.mp4", "w") as new:
        while os.copy_file_range(old.fileno(), new.fileno(), 1 << 30):
            pass
    for link in range(1, 53):
        os.link(f"{n}-0.mp4", f"{n}-{link}.mp4")
"""


class Reader:
    """Types the guide's commands and checks the results."""

    def __init__(self, machines):
        self.machines = machines
        self.values = transcript.Values()

    def start(self, step):
        return self.machines[step.computer].start(self.values.translate(step.command))

    def finish(self, step, terminal):
        """Wait for a command.  Return how its result differs from the guide, or ""."""
        output = transcript.as_displayed(terminal.finish(code=None))
        status = terminal.process.returncode
        shown, real = transcript.masked(step.output), transcript.masked(output)
        if transcript.agrees(shown, real) and status == EXIT_STATUS.get(step.command, 0):
            self.values.learn(step.output, output)
            return ""
        lines = difflib.unified_diff(shown.splitlines(), real.splitlines(), "guide", "real",
                                     lineterm="")
        return "\n".join([f"{step.page}:{step.line}: {step.computer}$ {step.command}", *lines,
                          f"The command exited with {status} and printed:", output])

    def attempt(self, step):
        terminal = self.start(step)
        answer_questions(step, terminal)
        return self.finish(step, terminal)

    def run(self, step):
        difference = self.attempt(step)

        def matches():
            nonlocal difference
            difference = self.attempt(step)
            return not difference

        try:
            if difference and REPEATABLE.match(step.command):
                eventually(matches)
        finally:
            assert not difference, difference
        if copies := COPIES_AFTER.get(step.command):
            self.run(dataclasses.replace(step, command=f"peerfs wait --copies {copies}", output=""))

    def pair(self, invite, join):
        """Run an invitation, and meanwhile the command that enters its code."""
        inviter = self.start(invite)
        inviter.expect(lambda text: "<code>" in transcript.masked(transcript.as_displayed(text)))
        self.values.learn(invite.output, transcript.as_displayed(inviter.text))
        joiner = self.start(join)
        answers = QUESTION.findall(invite.output)
        inviter.answer(*answers[:1])
        answer_questions(join, joiner)
        difference = self.finish(join, joiner)  # Members are listed in the order of admission.
        if wants_paper := answers[1:]:
            inviter.answer(*wants_paper)
            write_down_paper(inviter, self.machines[invite.computer].root + PAPER)
        difference += self.finish(invite, inviter)
        assert not difference, difference

    def await_offer(self, computer):
        eventually(lambda: "--offer" in self.machines[computer].start("peerfs status").finish(None))

    def confirm_as_own(self, new, *others):
        for other in map(self.machines.get, others):
            eventually(lambda: other.start("peerfs devices").finish().count(new) == 2)
            other.start(f"peerfs own {new} yes").finish()

    def follow(self, steps):
        remaining = iter(steps)
        for step in remaining:
            if step.command in WAITS_FOR_NEXT_COMMAND:
                self.pair(step, next(remaining))
            elif step.command == "peerfs join":
                self.await_offer(step.computer)
                self.run(step)
            else:
                self.run(step)
            if step.command.startswith("peerfs recovery --restore"):
                self.confirm_as_own(step.computer, "desktop", "nas")


def answer_questions(step, terminal):
    terminal.answer(*QUESTION.findall(step.output))


def write_down_paper(terminal, path):
    """Copy the page from the screen to a file, and type the words that are asked for."""
    screen = transcript.as_displayed(terminal.expect("to cancel: ").text)
    write(path, screen[screen.index("# Recovery"):screen.index("Copy or print")].encode())
    os.chown(path, computers.UID, computers.UID)
    lines = dict(re.findall(r"(?m)^ (\d)  (.+)", screen))
    asked = re.findall(r"line (\d) word (\d)", screen)
    terminal.type(" ".join(lines[line].split()[int(word) - 1] for line, word in asked) + "\n")


def split_steps(page, heading):
    """Return the commands of a page before a heading, and those after it."""
    line, steps = PAGES[page].splitlines().index(heading), transcript.page_steps(page)
    return [s for s in steps if s.line < line], [s for s in steps if s.line > line]


def household_steps():
    """Return alice's commands.  She loses her laptop and gives up her desktop last."""
    daily, leaving = split_steps(EVERYDAY, "## Replace, hand down or sell a computer")
    losses, mishaps = split_steps(ACCIDENTS, "## A removed computer turns up")
    return transcript.page_steps(START) + daily + mishaps + losses + leaving


@pytest.mark.slow(15)
def sessions():
    """The commands on alice's computers give the output that is shown."""
    steps = household_steps()
    assert {*EXIT_STATUS, *COPIES_AFTER} <= {step.command for step in steps}
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.network(disk) as machines:
        machines["desktop"].add_documents()
        Reader(machines).follow(steps)


@pytest.mark.no_mount
def every_session_is_run():
    """tests/mount/bucket/bucket_guide.py runs that of the buckets."""
    assert {page for page, text in PAGES.items() if "```console" in text} == {
        "README.md", START, EVERYDAY, ACCIDENTS, "docs/away.md", "docs/teams.md", "docs/buckets.md",
        "docs/labs.md"}


@pytest.mark.slow(12)
def readme_session():
    """The README's laptop stores a folder on demand, of which two other devices are keepers."""
    steps = transcript.read_steps(re.search(r"(?s)```console.*?```", README)[0], "README.md")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.network(disk) as machines:
        def run(name, line):
            return machines[name].start(f"({line}) </dev/null 2>/dev/null").finish().strip()

        machines["desktop"].add_documents()
        run("desktop", "yes | head -c 200M >Documents/photos/wedding.mp4")
        run("desktop", "peerfs create ~/Documents --adopt --move --keep")
        run("desktop", f"python3 -c {shlex.quote(FILMS)}")
        run("desktop", "peerfs recovery --print --paper")
        for name, option in ("nas", "--keep"), ("laptop", "--on-demand"):
            invitation = run("desktop", "peerfs invite --print")
            run(name, f"peerfs join {invitation} ~/Documents {option}")
        run("desktop", "peerfs wait --copies 1")
        run("laptop", "peerfs du ~/Documents")  # or status would count slowly in the background
        run("laptop", "peerfs config set device.dht no")  # or status would offer it
        Reader(machines).follow(steps)


class Traveller(Machine):
    """A computer without systemd, which can move to another router."""

    def start(self, line):
        return Terminal(self, "-c", line.replace("~/Documents", self.dir), program="bash",
                        environ={"PATH": f"{os.path.dirname(PEERFS)}:{os.environ['PATH']}"})


def leaving_home(make):
    """The page's last command runs behind another router."""
    internet = switch()
    home, hotspot = Gateway(internet, 1), Gateway(internet, 2)
    nas, laptop = home.admit(make("nas", Traveller), 12), home.admit(make("laptop", Traveller), 11)
    home.boot()
    nas.run("create", "docs", nas.dir, "--keep")
    os.mkdir(nas.path("photos"))
    write(nas.path("photos/beach.jpg"), os.urandom(3 << 20))
    laptop.join(nas.invite())
    reader = Reader({"nas": nas, "laptop": laptop})
    *at_home, away = transcript.page_steps("docs/away.md")
    for step in at_home:
        reader.run(step)
    hotspot.admit(laptop, 11)
    reader.run(away)


class LabComputer(Device):
    """A device with a home directory of its own, which has the folder."""

    folder_name = "lab"

    def __init__(self, top, name):
        super().__init__(top, name)
        self.user_home = os.path.join(top, "home-" + name)
        self.dir = os.path.join(self.user_home, "lab")
        os.mkdir(self.user_home)

    def start(self, line):
        line = f"set -o pipefail; ({line}) 2>&1 | sed s,$HOME,/home/alice,"
        return Terminal(self, "-c", line, program="bash", environ={
            "HOME": self.user_home, "PATH": f"{os.path.dirname(PEERFS)}:{os.environ['PATH']}"})


def lab_sessions(make):
    """The laptop is off until the page's last command."""
    machines = {name: make(name, LabComputer) for name in ("nas", "node", "gpu", "laptop")}
    nas, node, _, laptop = machines.values()
    nas.run("create", "lab", nas.dir, "--keep")
    for other in [*machines.values()][1:]:
        other.run("join", nas.invite(), other.dir, "--on-demand")
    eventually(lambda: all(machine.connected() == 3 for machine in machines.values()))
    for part in "train", "test":
        os.makedirs(f"{nas.user_home}/downloads/digits/{part}")
        write(f"{nas.user_home}/downloads/digits/{part}/0.png", os.urandom(50 << 10))
    write(node.user_home + "/model.pt", os.urandom(1 << 20))
    laptop.stop()
    reader = Reader(machines)
    *steps, last = transcript.page_steps("docs/labs.md")
    reader.follow(steps)
    laptop.run("mount", "lab")
    reader.run(last)


def team_sessions():
    """The team's commands work with two masquerading routers and a public server."""
    if not shutil.which("nft"):
        skip("needs nft")
    steps = transcript.page_steps("docs/teams.md")
    assert steps
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.internet(disk) as machines:
        machines["north"].start("(peerfs create ~/Documents --keep; peerfs create ~/team --keep; "
                                "peerfs recovery --print --paper) </dev/null").finish()
        reader = Reader(machines)
        for step in steps:
            reader.run(step)


@pytest.mark.no_mount
def mentioned_commands():
    """The commands and options that the text of the pages mentions exist."""
    commands = json.loads(subprocess.check_output([PEERFS, "help", "--json"]))["commands"]
    options = {c["name"]: {"--" + o["name"] for o in c["options"]} for c in commands}
    mentioned = transcript.mentioned_commands("".join(PAGES.values()))
    assert mentioned
    for words in mentioned:
        name = " ".join(words[:2]) if " ".join(words[:2]) in options else words[0]
        assert name in options, words
        assert {w for w in words if w.startswith("--")} <= options[name] | {"--"}, words


@pytest.mark.no_mount
def links():
    """Each link in the pages leads to a file, and to a heading if it names one."""
    for page, text in PAGES.items():
        source = pathlib.Path(SOURCE, page)
        for name, anchor in re.findall(r"\]\(([^#):]*)(?:#([^)]+))?\)", text):
            target = source.parent / name if name else source
            assert target.exists(), (page, name)
            if anchor:
                headings = re.findall(r"(?m)^#+ (.+)", target.read_text(encoding="utf-8").lower())
                anchors = [re.sub(r"[^\w -]", "", h).replace(" ", "-") for h in headings]
                assert anchor in anchors, (page, name, anchor)


@pytest.mark.no_mount
def headline_figures():
    """The README's figures fit a terminal, and show where peerfs is behind."""
    table = README.split("<!-- table headline -->")[1].split("<!-- end -->")[0]
    assert max(map(len, table.splitlines())) <= 80
    assert re.search(r"× (slower|more) ", table)


@pytest.mark.no_mount
def omitted_lines():
    """The lines around an omission must still match."""
    assert transcript.agrees("a\n[...]\nd\n", "a\nb\n\nd\n")
    for real in "a\nd\n", "x\nb\nd\n", "a\nb\nxd\n", "a\nb\nd\ne\n":
        assert not transcript.agrees("a\n[...]\nd\n", real)


@pytest.mark.no_mount
def unchecked_blocks_are_refused():
    """No kind of code block can enter the guide without being run."""
    steps = transcript.read_steps("Text\n\n```console\na$ one\n\n    output\nb$ two\n```\n")
    assert steps == [transcript.Step(4, "a", "one", "\n    output\n"),
                     transcript.Step(7, "b", "two")]
    for text in ("```sh\nls\n```\n", "~~~\nls\n~~~\n", "Text\n\n    ls\n", "```console\na$ ls\n",
                 "```console\na$ ls\n```\n```console\n$ ls\n```\n"):
        with pytest.raises(AssertionError):
            transcript.read_steps(text)
