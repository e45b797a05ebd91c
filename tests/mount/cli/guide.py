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
import shutil
import subprocess
import tempfile

import pytest

import computers
import transcript
from devices import PEERFS, SOURCE, eventually, skip, write
from network import Machine, switch
from routers import Gateway
from terminal import Terminal

GUIDE, TROUBLESHOOTING = "docs/guide.md", "docs/troubleshooting.md"
PAGES = {page: transcript.read_page(page)
         for page in ("README.md", GUIDE, TROUBLESHOOTING, "docs/servers.md")}
README = PAGES["README.md"]

NOT_RUN = {
    "scripts/install": "a build takes minutes; tests/install/run.py runs it",
    "sudo apt-get remove peerfs": "it needs that build; tests/install/run.py runs it",
}
EXIT_STATUS = {"cat ~/Documents/photos/hills.jpg > /dev/null": 1,
               "peerfs join peerfs1:Ac4xE2kJ4iF2i... ~/team < /dev/null": 7}
REPEATABLE = re.compile(r"(cat|ls|peerfs (changes|conflicts|devices|doctor|du|evict|fetch|keep|pin|"
                        r"status|versions|wait|why))\b")
# These changes must reach so many other keepers before a later command, which runs only once.
COPIES_AFTER = {"touch ~/Documents/main.o": 2,  # tar fails if the directory changes
                "rm -r ~/Documents/mail": 2,  # reject counts the removals
                "peerfs reject laptop --yes | head -n 3": 1}  # fsck counts the files
WAITS_FOR_NEXT_COMMAND = {"peerfs invite docs"}
# Sections of the guide that run on computers of their own.
MORE_FOLDERS, LEAVING_HOME = "### More folders", "### Open a port"
QUESTION = re.compile(r"\[[yY]/[nN]\] (.+)")
FIRST_SESSION = "## Share between two devices"
PAPER = "/mnt/usb/paper.txt"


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
        *pairing, wants_paper = QUESTION.findall(invite.output)
        inviter.answer(*pairing)
        answer_questions(join, joiner)
        difference = self.finish(join, joiner)  # Members are listed in the order of admission.
        inviter.answer(wants_paper)
        write_down_paper(inviter, self.machines[invite.computer].root + PAPER)
        difference += self.finish(invite, inviter)
        assert not difference, difference

    def follow(self, steps):
        remaining = iter(steps)
        for step in remaining:
            if step.command in WAITS_FOR_NEXT_COMMAND:
                self.pair(step, next(remaining))
            else:
                self.run(step)


def answer_questions(step, terminal):
    terminal.answer(*QUESTION.findall(step.output))


def write_down_paper(terminal, path):
    """Copy the page from the screen to a file, and type the words that are asked for."""
    screen = transcript.as_displayed(terminal.expect("to make no keys: ").text)
    write(path, screen[screen.index("# Anybody"):screen.index("Put this page")].encode())
    os.chown(path, computers.UID, computers.UID)
    lines = dict(re.findall(r"(?m)^ (\d)  (.+)", screen))
    asked = re.findall(r"line (\d) word (\d)", screen)
    terminal.type(" ".join(lines[line].split()[int(word) - 1] for line, word in asked) + "\n")


def section_steps(heading):
    """Return the guide's commands between this heading and the next."""
    lines = PAGES[GUIDE].splitlines()
    first = lines.index(heading)
    end = next(n for n in range(first + 1, len(lines)) if lines[n].startswith("##"))
    return [step for step in transcript.read_steps(PAGES[GUIDE], GUIDE) if first < step.line < end]


def all_steps():
    """Return the commands of all pages.  Alice's troubles come before she stops using peerfs."""
    guide, troubles = (transcript.read_steps(PAGES[page], page)
                       for page in (GUIDE, TROUBLESHOOTING))
    end = PAGES[GUIDE].splitlines().index("## Stop using peerfs")
    count = sum(step.line < end for step in guide)
    return guide[:count] + troubles + guide[count:] + transcript.server_steps()


@pytest.mark.slow(15)
def sessions():
    """The commands on alice's computers, except those in NOT_RUN, give the output that is shown."""
    steps = all_steps()
    assert {*NOT_RUN, *EXIT_STATUS, *COPIES_AFTER} <= {step.command for step in steps}
    assert {step.computer for step in steps} <= {*computers.ADDRESSES, *computers.TEAM,
                                                 computers.VAULT}
    separate = section_steps(MORE_FOLDERS) + section_steps(LEAVING_HOME)
    remaining = (step for step in steps if step not in separate
                 and step.command not in NOT_RUN and step.computer in computers.ADDRESSES)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.network(disk) as machines:
        machines["desktop"].add_documents()
        Reader(machines).follow(remaining)


@pytest.mark.slow(5)
def more_folders():
    """The section continues the first one.  Later sections show only the first folder."""
    steps = section_steps(FIRST_SESSION) + section_steps(MORE_FOLDERS)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.network(disk) as machines:
        machines["desktop"].add_documents()
        Reader(machines).follow(steps)
        laptop = machines["laptop"]
        eventually(lambda: "--offer" in laptop.start("peerfs status").finish(code=None))
        laptop.start("peerfs join").answer("").finish()
        laptop.start("ls -d Documents/.peerfs Pictures/.peerfs").finish()
        papers = re.findall(r"(sheet-\w+) \(the owner key", laptop.start("peerfs devices").finish())
        assert len(papers) == 2 and papers[0] == papers[1]


@pytest.mark.slow(5)
def readme_session():
    """The README's laptop stores a folder on demand, of which two other devices are keepers."""
    steps = transcript.read_steps(re.search(r"(?s)```console.*?```", README)[0], "README.md")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.network(disk) as machines:
        def run(name, line):
            return machines[name].start(f"({line}) </dev/null 2>/dev/null").finish().strip()

        machines["desktop"].add_documents()
        run("desktop", "head -c 200M /dev/urandom >Documents/photos/wedding.mp4")
        run("desktop", "peerfs create docs ~/Documents --adopt --move --keep")
        run("desktop", "peerfs recovery --print --paper")
        for name, option in ("nas", "--keep"), ("laptop", "--on-demand"):
            invitation = run("desktop", "peerfs invite docs --print")
            run(name, f"peerfs join {invitation} ~/Documents {option}")
        run("desktop", "peerfs wait --copies 1")
        run("laptop", "peerfs config set device.dht no")  # or status would offer it
        Reader(machines).follow(steps)


class Traveller(Machine):
    """A computer without systemd, which can move to another router."""

    def start(self, line):
        return Terminal(self, "-c", line.replace("~/Documents", self.dir), program="bash",
                        environ={"PATH": f"{os.path.dirname(PEERFS)}:{os.environ['PATH']}"})


def leaving_home(make):
    """The section's last command runs behind another router."""
    internet = switch()
    home, hotspot = Gateway(internet, 1), Gateway(internet, 2)
    nas, laptop = home.admit(make("nas", Traveller), 12), home.admit(make("laptop", Traveller), 11)
    home.boot()
    nas.run("create", "docs", nas.dir, "--keep")
    os.mkdir(nas.path("photos"))
    write(nas.path("photos/beach.jpg"), os.urandom(3 << 20))
    laptop.join(nas.invite())
    reader = Reader({"nas": nas, "laptop": laptop})
    *at_home, away = section_steps(LEAVING_HOME)
    for step in at_home:
        reader.run(step)
    hotspot.admit(laptop, 11)
    reader.run(away)


def team_sessions():
    """The team's commands work with two masquerading routers and a public server."""
    if not shutil.which("nft"):
        skip("needs nft")
    steps = [step for step in all_steps() if step.computer in computers.TEAM]
    assert steps
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.internet(disk) as machines:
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
