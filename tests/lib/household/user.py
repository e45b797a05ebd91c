# SPDX-License-Identifier: MIT
"""A user who sets up computers and then runs whatever "peerfs status" advises."""

import re
import shlex

from .clock import MINUTE
from .computer import FOLDERS

LAPTOP_CACHE = "1M"
DAMAGED_FILE = r"(\S+): (/.*?): .*delete the file"  # in the log
# These commands only show something, or have a placeholder that the user cannot fill in.
USELESS = re.compile(r"^(?!peerfs|rm)|^peerfs (status|doctor|peers|du|wait|conflicts|invite|log)\b"
                     r"|^peerfs help|\b(HOST|SIZE|PATH|DIR|DEVICE)\b")


def set_up(house, computer, keeps):
    """Create the folders on the first computer, or join them."""
    admin = next((c for c in house.seats() if c is not computer), None)
    computer.keeps = keeps
    computer.type(f"peerfs init --name {computer.name}", check=True)
    for folder, directory in FOLDERS.items():
        setting = {"nas": f"store {computer.store_disk.dir}/{folder}",
                   "laptop": f"cache_size {LAPTOP_CACHE}"}.get(computer.kind)
        if setting:
            computer.type(f"peerfs config set folder.{folder}.{setting}", check=True)
    for folder, directory in FOLDERS.items():
        command = f"create {folder}"
        if admin:
            command = "join " + admin.type(f"peerfs invite {folder} --print", check=True)
        mode = "--keep" if keeps else "--on-demand"
        computer.type(f"peerfs {command.strip()} {directory} {mode} --adopt", check=True)
        if admin and computer.kind != "nas":  # as after pairing with one's own computer
            admin.type(f"peerfs role {computer.name} admin {folder}", check=True)
    for disk in computer.disks:
        disk.flush()


def named(computers, text):
    return [c for c in computers if re.search(rf"(?<![\w/]){c.name}\b", text)]


def applies(house, computer, fix):
    """Return true if the user can run a fix, and its condition holds as far as the user knows."""
    text, command = fix["text"], fix["command"]
    if USELESS.search(command):
        return False
    if re.match(r"peerfs (retire|revoke) ", command):
        return bool(named(house.discarded, command))
    if command.startswith("peerfs leave"):
        return computer.is_lost
    if re.search("gone for good|If no computer has", text):
        return bool(house.discarded)
    if re.match(r"peerfs (keep \S+ all|pin) ?", command):
        return computer.kind != "laptop"  # its disk is too small
    return not re.match(r"peerfs keep \S+ none", command)  # the user frees space instead


def problems(computer, with_notes):
    """Return the problems, including the commands that their texts name."""
    status = computer.query("status")
    found = [p for key in ("folders", "unopened") for folder in status.get(key, [])
             for p in folder["problems"] if with_notes or p["severity"] != "note"]
    if "folders" not in status:
        computer.shell("peerfs status")
        found = [{"text": computer.error.strip(), "fixes": []}]
    for problem in found:
        for text, command in re.findall(r"([^.]*[Rr]un): (peerfs .*)", problem["text"]):
            problem["fixes"].insert(0, {"text": text, "command": command})
        if "log names the file" in problem.get("detail", ""):
            for folder, path in re.findall(DAMAGED_FILE, computer.log_text()):
                command = "rm -f " + shlex.quote(FOLDERS[folder] + path)
                problem["fixes"].append({"text": "Run", "command": command})
    return found


def follow_one(house, computer, tried):
    """Run the first fix that applies and is new.  Return true if there was one."""
    for problem in problems(computer, house.heeds_notes):
        for fix in problem["fixes"]:
            places = named(house.computers, fix["text"])
            if re.search("there|that computer", fix["text"]):
                places += named(house.computers, problem["text"])
            if "admin" in fix["text"] or "peerfs retire" in fix["command"]:
                places = house.seats()
            place = (places or [computer])[0]
            if place.is_on and (place, fix["command"]) not in tried and applies(house, place, fix):
                tried.add((place, fix["command"]))
                house.say(f"{computer.name} says: {problem['text']}")
                place.type(fix["command"])
                place.keeps |= bool(re.match(r"peerfs keep \S+ all", fix["command"]))
                house.clock.run(MINUTE // 2)
                return True
    return False


def follow_advice(house, computers):
    tried = set()
    for computer in computers:
        while follow_one(house, computer, tried):
            pass


def attend(house):
    """Bring all computers home, repair or replace the hardware, and follow the advice."""
    house.gather()
    troubled = [c for c in house.computers if c.trouble]
    for computer in sorted(troubled, key=lambda c: c.is_lost):
        house.say(f"the user attends to {computer.name}, which {computer.trouble.text}")
        computer.trouble.cure()
        house.clock.run(MINUTE // 2)
        if not computer.is_lost:
            follow_advice(house, [computer])
        computer.trouble = None
    follow_advice(house, house.running())
