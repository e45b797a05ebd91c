# SPDX-License-Identifier: MIT
"""A household's whole life, as an ordinary user, with the commands of the manual.

alice presses Enter wherever a question has a default, except as DECISIONS says.  After each step,
every computer must have all folders in their places, all files, a full copy, and her one paper.
"""

import concurrent.futures
import dataclasses
import json
import os
import re
import subprocess
import tempfile

import pytest

import computers
import transcript
from computers import HOME
from devices import PATIENCE, eventually, helper, write
from setting_up import ASKS_FOR_WORDS, CODE, page_in, recovery_words
from terminal import RECOVERY_OFFER

DECISIONS = {'Revoke "laptop"': "y", "Keep spare": "n", "Give up this full copy": "y",
             "ignored path": "y"}


@helper
def recipe(page, heading, until=None):
    """Return the commands in a section of the manual, or from there to another section."""
    text = transcript.read_page(f"docs/{page}.md").split(f"\n## {heading}\n")[1]
    steps = transcript.read_steps(text.split(f"\n## {until or ''}")[0], page)
    assert steps, heading
    return steps


@helper
def adapted(steps, **names):
    """Return the commands for other computers or folders than those of the manual."""
    def rename(text):
        return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), text)

    return [dataclasses.replace(step, computer=rename(step.computer), command=rename(step.command))
            for step in steps]


class Household:
    def __init__(self, machines):
        self.machines = machines
        self.files = {}  # what each folder must have
        self.papers = []  # the name of each one that was shown
        self.commands, self.questions = [], []

    def shell(self, name, line):
        """Run a command that only looks, or only works with files.  Return its output."""
        computer = self.machines[name]
        return subprocess.run(computer.command("sh", "-ec", line), env=computer.environ, text=True,
                              stdout=subprocess.PIPE, timeout=PATIENCE, check=True).stdout

    def save(self, name, folder, file):
        self.shell(name, f"mkdir -p {folder}; echo 'private {file}' >{folder}/{file}")
        self.files.setdefault(folder, set()).add(file)

    def copy_paper(self, name, terminal):
        screen = transcript.as_displayed(terminal.expect(ASKS_FOR_WORDS).text)
        path = self.machines[name].root + "/mnt/usb/paper.txt"
        write(path, page_in(screen).encode())
        os.chown(path, computers.UID, computers.UID)
        self.papers.append(re.search(r"sheet-\w+", page_in(screen))[0])
        self.questions.append("the words of the paper")
        terminal.type(recovery_words(screen) + "\n")

    def converse(self, name, terminal):
        """Answer all questions of a command, which must succeed.  Return its output."""
        while question := terminal.question():
            decided = [answer for words, answer in DECISIONS.items() if words in question]
            self.questions.append(question)
            terminal.answer(*decided or ["y" if question.endswith("[y/n] ") else ""])
            if RECOVERY_OFFER in question:
                self.copy_paper(name, terminal)
        output = transcript.as_displayed(terminal.finish())
        print(f"{name}: {output}")
        return output

    def start(self, name, command):
        self.commands.append(command)
        return self.machines[name].start(command)

    def pair(self, invite, join):
        inviting = self.start(invite.computer, invite.command)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            invited = pool.submit(self.converse, invite.computer, inviting)
            eventually(lambda: CODE.search(inviting.text), what="the code")
            command = CODE.sub(CODE.search(inviting.text)[0], join.command + " ").strip()
            joined = self.converse(join.computer, self.start(join.computer, command))
            return invited.result() + joined

    def follow(self, steps):
        """Run commands of the manual, and return their output."""
        remaining, output = iter(steps), ""
        for step in remaining:
            if step.command == "peerfs invite":
                output += self.pair(step, next(remaining))
                continue
            if step.command == "peerfs join":
                eventually(lambda s=step: "--offer" in self.shell(s.computer, "peerfs status"))
            output += self.converse(step.computer, self.start(step.computer, step.command))
        return output

    def folders(self, name):
        status = json.loads(self.shell(name, "peerfs status --json"))
        return {folder["name"]: folder for folder in status["folders"]}

    def has_files(self, name):
        search = f"grep -r --exclude='.*' --exclude='*.aux' '' {' '.join(self.files)} || true"
        found = self.shell(name, search).splitlines()
        return sorted(found) == sorted(f"{folder}/{file}:private {file}"
                                       for folder, files in self.files.items() for file in files)

    def describe(self, name):
        return {key: (folder["mount"], folder["verdict_text"], folder["keeps"],
                      sorted((member["name"], member["keeper"])
                             for member in folder["other_members"]),
                      folder.get("owner_key", {}).get("name"))
                for key, folder in self.folders(name).items()}

    def await_health(self, name, others):
        paper, = self.papers
        expected = {folder: (f"{HOME}/{folder}", "up to date and safe", True,
                             [(other, True) for other in sorted(others)], paper)
                    for folder in self.files}
        eventually(lambda: self.describe(name) == expected, what=f"a healthy {name}", pause=0.3)

    def check(self, *names):
        """These computers are the whole household.  A new file of each must reach all."""
        for name in names:
            self.await_health(name, {*names} - {name})
            for folder in self.files:
                self.save(name, folder, f"{name}-{len(self.commands)}")
        for name in names:
            eventually(lambda n=name: self.has_files(n), what=f"all files on {name}", pause=0.3)
        for name in names:
            self.await_health(name, {*names} - {name})

    def notes(self, name):
        status = self.shell(name, "peerfs status")
        return re.findall(r"(?m)^  (?:error|warning|note): +(.*)", status)


@helper
def make_differing_copies(home):
    """Another program has synced them, badly.  Only the laptop has the last thesis."""
    for name in "desktop", "laptop", "nas":
        home.save(name, "Documents", "letter")
        home.save(name, "Documents", f"only-{name}")
        home.save(name, "Pictures", "beach")
        home.shell(name, f"echo 'old on {name}' >Documents/thesis")
    home.save("laptop", "Documents", "thesis")
    home.save("nas", "Pictures", "wedding")
    home.shell("desktop", "echo '*.aux' >Documents/.stignore; echo local >Documents/thesis.aux")


@helper
def settle_the_differences(home):
    """She follows the advice of "status".  Her copies that lost stay until she deletes them."""
    advice = re.compile(r"peerfs mount Pictures \S+ --adopt")
    eventually(lambda: advice.search(home.shell("nas", "peerfs status")), what="the NAS's advice")
    home.follow([transcript.Step(0, "nas", advice.search(home.shell("nas", "peerfs status"))[0])])
    eventually(lambda: "Documents: 2 conflicts need to be resolved" in home.notes("desktop"))
    home.follow([transcript.Step(0, "desktop", "peerfs resolve Documents/thesis --keep laptop")])
    home.check("desktop", "laptop", "nas")
    for name in "laptop", "nas":
        home.shell(name, "peerfs mount Pictures --remove-originals")
        home.shell(name, "test ! -e Documents/thesis.aux")
    home.shell("laptop", "peerfs mount Documents --remove-originals")
    home.machines["nas"].start("peerfs mount Documents --remove-originals").finish(3)
    assert home.shell("nas", "grep -r '' *.before-peerfs; rm -r *.before-peerfs") == (
        "Documents.before-peerfs/thesis:old on nas\n")
    home.shell("desktop", "rm Documents.before-peerfs/thesis")


@helper
def set_up(home):
    make_differing_copies(home)
    home.follow(recipe("start", "Create a folder", until="Check that the folders are safe"))
    assert len(home.commands) <= 8 and len(home.questions) <= 10, (home.commands, home.questions)
    settle_the_differences(home)
    assert home.notes("laptop") == home.notes("nas") == []
    note, = home.notes("desktop")
    assert note.startswith("6 files") and "originals" in note
    assert home.shell("laptop", "peerfs status").count("home network only") == 1
    assert "is a folder" in home.machines["nas"].start("peerfs accept Pictures").finish(10)
    assert "2 of 2 other computers connected" in home.shell("nas", "peerfs status")
    home.follow(recipe("start", "Check that the folders are safe"))


@helper
def replace_the_laptop(home):
    home.shell("laptop", "peerfs daemon stop")
    home.follow(recipe("accidents", "A computer is lost"))
    home.follow(adapted(recipe("start", "Add the laptop"), laptop="spare"))
    home.check("desktop", "spare", "nas")


@helper
def recover_after_a_dead_disk(home):
    home.shell("spare", "peerfs autostart off; peerfs daemon stop; chmod -R u+rwx .; "
                        "rm -r .config .local Documents Pictures")
    output = home.follow(recipe("accidents", "Recover with the paper"))
    advised = re.findall(r"to let (\w+) take .*, run there: (peerfs .*)", output)
    assert sorted(name for name, _ in advised) == ["desktop", "nas"]
    home.follow([transcript.Step(0, name, command) for name, command in advised])
    home.check("desktop", "spare", "nas")


@helper
def add_a_third_folder(home):
    """The recovered computer creates it, and the NAS keeps it without being asked."""
    home.save("spare", "Music", "song")
    output = home.follow(adapted(recipe("start", "Add a second folder"), desktop="spare",
                                 laptop="desktop", Pictures="Music"))
    assert "not one of your own" not in output
    home.check("desktop", "spare", "nas")


@helper
def hand_down_the_desktop(home):
    steps = recipe("everyday", "Replace, hand down or sell a computer")
    output = home.follow(adapted(steps[:2], Pictures="Music") + steps[1:])
    left = home.shell("desktop", "grep -rl private . || true").split()
    assert left == ["./Pictures.before-peerfs/beach"]  # The manual removed those of Documents.
    assert f"{HOME}/Pictures.before-peerfs is still on this computer" in output
    home.check("spare", "nas")

    plan = home.machines["desktop"].start("peerfs create ~/Homework")
    assert "Invited" not in plan.plan() and home.papers[0] not in plan.plan()
    plan.answer("n").finish(1)


@helper
def add_a_rented_server(home):
    """It gets the folders that she has, and a later one by the commands that "create" prints."""
    def await_copies(name):
        def kept():
            return {folder for folder, status in home.folders(name).items()
                    if ("vps", "helper", True) in [(one["name"], one["role"], one["keeper"])
                                                   for one in status["other_members"]]}

        eventually(lambda: kept() == set(home.files), what=f"the keeper on {name}", pause=0.3)
        home.shell(name, "peerfs wait --copies 2")

    steps = adapted(recipe("teams", "Add a rented server"), north="spare", team="Pictures")
    steps += adapted([step for step in steps if "keep Pictures" in step.command], Pictures="Music")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, \
            computers.rented_server(disk, list(home.machines.values())) as server:
        home.machines["vps"], invitation = server, ""
        for step in steps:
            command = re.sub(r"peerfs1:.*", invitation, step.command)
            output = home.follow([dataclasses.replace(step, command=command)])
            invitation = "".join(re.findall(r"(?m)^peerfs1:.*", output))
        await_copies("nas")

        home.save("spare", "Taxes", "receipt")
        output = home.follow([transcript.Step(0, "spare", "peerfs create ~/Taxes")])
        there, here = re.findall(r"run (?:there|here): (peerfs .*)", output)
        eventually(lambda: "--offer" in server.start("sudo -Hu peerfs peerfs status").finish(None))
        home.follow([transcript.Step(0, "vps", "sudo -Hu peerfs " + there),
                     transcript.Step(0, "spare", here)])
        for name in "spare", "nas":
            await_copies(name)
        del home.machines["vps"]


@helper
def stop_using_peerfs(home):
    _, leave, *_ = recipe("everyday", "Replace, hand down or sell a computer")
    leave = dataclasses.replace(leave, command=leave.command + " --keep-files")
    for name in "nas", "spare":
        for folder in home.files:
            home.follow(adapted([leave], desktop=name, Pictures=folder))
        assert not home.folders(name) and "peerfs" not in home.shell(name, "findmnt -no FSTYPE")
        assert home.has_files(name)


@pytest.mark.slow(20)
def from_the_first_folder_to_the_last():
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, computers.network(disk) as machines:
        home = Household(machines)
        for stage in (set_up, replace_the_laptop, recover_after_a_dead_disk, add_a_third_folder,
                      hand_down_the_desktop, add_a_rented_server, stop_using_peerfs):
            stage(home)
