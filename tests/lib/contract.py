# SPDX-License-Identifier: MIT
"""Record the form of a release's answers, and compare a later version with the recording.

An answer is reduced to facts, each a pair of a place and an item.  The JSON object
{"folders": [{"name": "docs"}]} has the fact (".folders[]", "name:string"), among others.
A later version must show every recorded fact of a step, and may add its own.

The scenario waits for the preconditions of each step that changes something.  A step that only
reads is repeated until it shows the recorded facts, so a busy machine fails no comparison.
"""

import collections
import json
import os
import re
import shlex
import subprocess

from devices import PATIENCE, SOURCE, eventually

RECORDINGS = os.path.join(SOURCE, "tests", "contracts")
TYPES = {dict: "object", list: "array", str: "string", int: "integer", float: "real",
         bool: "boolean", type(None): "null"}
# These keys have text for people, and peerfs-json(5) says that they are not always present.
OPTIONAL_KEYS = {"messages", "warnings", "detail"}


def json_facts(value, place=""):
    """Return the keys and types within a JSON value.  The elements of an array share one place."""
    if isinstance(value, dict):
        children = [(key, f"{place}.{key}", value[key]) for key in value.keys() - OPTIONAL_KEYS]
    elif isinstance(value, list):
        children = [("[]", place + "[]", element) for element in value]
    else:
        return set()
    facts = set()
    for key, child_place, child in children:
        facts.add((place or ".", f"{key}:{TYPES[type(child)]}"))
        facts |= json_facts(child, child_place)
    return facts


def metric_facts(text):
    """Return the type of each metric, and the names of its labels."""
    facts = set(re.findall(r"(?m)^# TYPE (\S+) (\S+)", text))
    for name, labels in re.findall(r"(?m)^(\w+)({.*})? ", text):
        facts.add((name, "{" + ",".join(sorted(re.findall(r'(\w+)="', labels))) + "}"))
    return facts


def json_objects(text):
    """Return the JSON values in a command's output, which must contain nothing else."""
    found, decoder = [], json.JSONDecoder()
    while text := text.lstrip():
        value, end = decoder.raw_decode(text)
        found.append(value)
        text = text[end:]
    return found


def format_facts(facts):
    places = collections.defaultdict(list)
    for place, item in sorted(facts):
        places[place].append(item)
    return "".join(f"\t{place} {' '.join(items)}\n" for place, items in places.items())


def load_recording(release):
    """Return the set of facts of each step."""
    with open(f"{RECORDINGS}/{release}.txt", encoding="utf-8") as file:
        steps = re.findall(r"(?m)^(\w.*)\n((?:\t.*\n)+)", file.read())
    return {step: {(place, item) for place, *items in map(str.split, lines.splitlines())
                   for item in items} for step, lines in steps}


class Observer:
    """Run the steps of a scenario, and fail at the first that lacks a recorded fact."""

    def __init__(self, recorded):
        self.recorded = recorded
        self.seen = {}  # step -> facts
        self.chapter = ""
        self.command_lines = []

    def step(self, name, observe, only_reads=False, fails=None):
        """Call observe(), which returns an answer and its facts.  Return the answer.

        For a step that is not recorded yet, fails says whether to expect an exit code other than 0.
        """
        step, answer = f"{self.chapter}: {name}", None
        assert step not in self.seen, f'two steps are called "{step}"'
        expected = self.recorded.get(step, set())

        def matches():
            nonlocal answer
            answer, self.seen[step] = observe()
            return expected <= self.seen[step]

        if not matches() and only_reads:
            try:
                eventually(matches, what="the recorded answer")
            except AssertionError as error:
                print(error)
        lost = expected - self.seen[step]
        assert not lost, (f'"{step}" lacks these recorded facts:\n{format_facts(lost)}'
                          f"The answer was: {answer}")
        if not expected and fails is not None:
            assert (("exit", "0") not in self.seen[step]) == fails, (step, answer)
        return answer

    def note(self, name, facts):
        self.step(name, lambda: (sorted(facts), facts))

    def run(self, device, line, *, fails=False, typed="", only_reads=False, **values):
        """Run a command with --json, and return its last object.

        In the line, {KEY} stands for a value that differs between runs.
        """
        words = shlex.split(line.format(**values))
        words.insert(words.index("--") if "--" in words else len(words), "--json")

        def observe():
            objects = json_objects(device.run(*words, code=None, typed=typed))
            facts = {("exit", str(device.code)), ("objects", str(len(objects)))}
            for index, value in enumerate(objects):
                facts |= json_facts(value, str(index or ""))
            return objects, facts

        self.command_lines.append(line)
        objects = self.step(f"{device.name}$ {line}", observe, only_reads, fails)
        return objects[-1] if objects else None

    def do(self, device, *lines, **options):
        """Run several commands, once each."""
        for line in lines:
            self.run(device, line, **options)

    def ask(self, device, *lines, **options):
        """Run several commands that change nothing."""
        self.do(device, *lines, only_reads=True, **options)

    def start(self, device, line, **values):
        """Start a command that prints objects while it runs."""
        self.command_lines.append(line)
        return Running(self, device, line, values)

    @staticmethod
    def call(server, operation, *, fails=False, **parameters):
        """Call an operation of the web page, and return its answer, which is not recorded."""
        answer = json.loads(server.request("POST", "/api/" + operation, json.dumps(parameters))[2])
        assert bool(answer.get("exit") or "error" in answer) == fails, (operation, answer)
        return answer


class Running:
    """A command whose objects and exit code are separate steps."""

    def __init__(self, observer, device, line, values):
        self.observer, self.name = observer, f"{device.name}$ {line}"
        self.process = subprocess.Popen(
            [device.program, *shlex.split(line.format(**values)), "--json"], env=device.environ,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def next_object(self):
        text = ""
        for line in self.process.stdout:
            text += line
            if line[0] != " " and line.endswith("}\n"):
                return json.loads(text)
        raise AssertionError(f'"{self.name}" ended early: {text}')

    def expect(self, name, **values):
        """Return the next object that has these values."""
        while not values.items() <= (found := self.next_object()).items():
            pass
        return self.observer.step(f"{self.name} ({name})", lambda: (found, json_facts(found)))

    def answer(self, text):
        print(text, file=self.process.stdin, flush=True)

    def finish(self):
        self.process.communicate(timeout=PATIENCE)
        self.observer.note(self.name, {("exit", str(self.process.returncode))})

    def terminate(self):
        self.process.terminate()
        self.finish()
