#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The table of peerfs-merge(7) about members that come and go, row by row, on whole nodes.

    members.py [WORDS...]       only rows that have all the words; MEMBERS=program, PAGE=file

Each row is read from the page and played by four nodes (members.c): A, about whom something is decided;
the admins B and C; D, a reader, who has all that A did before anybody decides.  They meet in several
orders.  Each that is a member in the end must show what the page says: the same names, bytes and inodes,
the same conflicts, the same roster, the same list of what is set aside; and again when it was killed and
has started.
"""
import itertools
import os
import re
import subprocess
import sys
import types

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import cases  # noqa: E402
import rows  # noqa: E402

SECTION = "MEMBERS THAT COME AND GO"
HELD, QUARANTINED = "the change is held", "a change is quarantined"
ASIDE = {HELD: "held", QUARANTINED: "set aside"}  # clauses of the page, and what members.c prints for them
STEP_MS = 10000
NAMES = {"first": "B", "second": "A"}  # as members.c has them
BASE = (("mkdir", "/d"), ("create", "/d/g", "g0"), ("create", "/f", "f0"), ("create", "/t", "t0"))
ACTS = ("write", "create", "unlink", "rename", "rmrf")
ROUNDS = 3  # in which all meet: what was set aside may be taken in by what comes later

# What is done, a step after another.  "@" are bytes that nobody else writes; "all" stands for meetings of
# all until each has heard all.  When A has done what it does, and before anybody decides, it meets D.
PLAYS = {
    ("edit f", "B revokes A"):
        "A write /f @; B remove A",
    ("create n", "B revokes A"):
        "A create /n @; B remove A",
    ("unlink f", "B revokes A"):
        "A unlink /f; B remove A",
    ("rename f to n", "B revokes A"):
        "A rename /f /n; B remove A",
    ("rm -r d", "B revokes A"):
        "A rmrf /d; B remove A",
    ("edit f", "B receives the edit, then revokes A"):
        "A write /f @; A meet B; B remove A",
    ("edit f", "C builds on it; B revokes A"):
        "A write /f @; A meet C; C create /k @; B remove A",
    ("unlink f", "C builds on it; B revokes A"):
        "A unlink /f; A meet C; C create /k @; B remove A",
    ("rename f to n", "C builds on it; B revokes A"):
        "A rename /f /n; A meet C; C create /k @; B remove A",
    ("edit f", "B revokes A; so does C"):
        "A write /f @; B remove A; C remove A",
    ("edit f", "B revokes A; later C accepts the edit"):
        "A write /f @; B remove A; all; C accept A",
    ("edit f, later create k", "B revokes A; later C invites A again"):
        "A write /f @; B remove A; all; C invite A; all; A create /k @",
    ("edit f", "B retires A"):
        "A write /f @; B retire A",
    ("edit f, then retire itself", "nothing"):
        "A write /f @; A meet D; A retire A; A meet D",
    ("edit f", "B makes A a reader"):
        "A write /f @; B reader A",
    ("edit f", "C builds on it; B makes A a reader"):
        "A write /f @; A meet C; C create /k @; B reader A",
    ("edit f", "B makes A a reader; later C accepts the edit"):
        "A write /f @; B reader A; all; C accept A",
    ("edit f, later create k", "B makes A a reader, and later a writer again"):
        "A write /f @; B reader A; all; B writer A; all; A create /k @",
    ("edit f", "B makes A an admin"):
        "A write /f @; B admin A",
    ("edit f", "B makes A a reader; C makes A an admin"):
        "A write /f @; B reader A; C admin A",
    ("edit f", "B revokes A; C makes A an admin"):
        "A write /f @; B remove A; C admin A",
    ("edit f", "B rejects the edit"):
        "A write /f @; B reject A",
    ("edit f", "C builds on it; B rejects the edit"):
        "A write /f @; A meet C; C create /k @; B reject A",
    ("edit f, later create k", "B rejects the edit"):
        "A write /f @; B reject A; all; A create /k @",
    ("edit f", "B rejects the edit; later C accepts it"):
        "A write /f @; B reject A; all; C accept A",
    ("rm -r d", "the guard holds it"):
        "B brake; C brake; A rmrf /d",
    ("rm -r d", "the guard holds it; later B accepts it"):
        "B brake; C brake; A rmrf /d; all; B accept A",
    ("rm -r d", "the guard holds it; later B rejects it"):
        "B brake; C brake; A rmrf /d; all; B reject A",
    ("rm -r d, then create k", "the guard holds it; later B accepts it"):
        "B brake; C brake; A rmrf /d; A create /k @; all; B accept A",
    ("rm -r d, then create k", "the guard holds it; later B rejects it"):
        "B brake; C brake; A rmrf /d; A create /k @; all; B reject A",
    ("rm -r d", "the guard holds it; later B accepts it while C rejects it"):
        "B brake; C brake; A rmrf /d; all; B accept A; C reject A",
    ("rm -r d", "the guard holds it; later B revokes A"):
        "B brake; C brake; A rmrf /d; all; B remove A",
    ("edit f", "A's daemon is killed and restarted"):
        "A write /f @; A kill",
    ("edit f, then create k", "A is restored from a backup between the two"):
        "A image; A write /f @; A meet D; A restore; A create /k @",
    ("edit f, then edit f again", "A is restored from a backup between the two"):
        "A image; A write /f @; A meet D; A restore; A write /f @",
    ("edit f", "a clone of A also edits f"):
        "A image; A write /f @; E start; E write /f @; A meet B; E meet C",
    ("edit f", "a late clone of A also edits f"):
        "A image; A write /f @; A meet B; E start; E meet C; E write /f @; E meet B",
    ("edit f, then create k", "a late clone of A also edits f"):
        "A image; A write /f @; A create /k @; A meet B; E start; E meet C; E write /f @; E kill; E meet B",
    ("edit f", "a fork of A also edits f"):
        "A image; A write /f @; E start; E meet C; E write /f @; A meet B; E meet C",
    ("edit f, then create k", "a fork of A also edits f"):
        "A image; A write /f @; A meet B; A create /k @; E start; E meet C; E write /f @; E meet C",
    ("edit f", "a fork of A also edits f; B builds on A, and C on the fork"):
        "A image; A write /f @; E start; E meet C; E write /f @; A meet B; E meet C; B create /k @; C create /n @",
    ("edit f", "as in the previous row; B also rejects A's changes"):
        "A image; A write /f @; E start; E meet C; E write /f @; A meet B; E meet C; B create /k @; C create /n @; B reject A",
    ("nothing", "B edits f and revokes C; C creates n and revokes B"):
        "B write /f @; B meet A; C create /n @; C meet D; B remove C; C remove B; B meet A; C meet D",
    ("edit f", "C revokes A; B revokes C"):
        "A write /f @; C remove A; B remove C",
}


class Members(rows.Merge):
    """What must come of it, if what some did is set aside: that is left out."""

    def __init__(self, plain, parts, who, order):
        super().__init__(plain, parts, [[w] for w in who], order)

    def device(self, k, pick):
        return {"E": "A"}.get(self.order[self.rank(k, pick)][0], self.order[self.rank(k, pick)][0])


class Play(cases.Case):
    """A row as a script for members, the devices meeting in one order."""

    def __init__(self, row, meetings, step_ms):
        self.row, self.title, self.meetings, self.step_ms = row, "%s | %s" % row[:2], meetings, step_ms
        self.lines, self.oks, self.shows = ["-\tbegin\t" + self.title], 0, []
        self.parts, self.order, self.epoch, self.marks = {}, [], 0, 0
        self.base = types.SimpleNamespace(plain=rows.Plain().run(BASE, ""))
        for act in BASE:
            self.act("B", act)
        for d in "ACD":
            self.send("B", "meet", d)
        self.show("B")
        self.run([tuple(s.split()) for s in PLAYS[row.a, row.b].split("; ")])
        self.all()
        for again in (False, True):
            for d in "ABCD":
                if again:
                    self.send(d, "kill")
                self.show(d)
            self.all()
        self.of(row.outcome)

    # -- the script --

    def send(self, *words):
        self.lines.append("\t".join(words))

    def show(self, device):
        self.send(device, "view")
        self.shows.append(device)

    def act(self, device, act):
        op, *args = act
        if op == "rmrf":
            below = sorted((p for p in self.base.plain.at if rows.under(p, args[0])), reverse=True)
            for p in below:
                self.act(device, ("rmdir" if self.base.plain.at[p].type == "dir" else "unlink", p))
            return
        self.send(device, "write" if op == "create" else op, *args)
        self.oks += 1

    def all(self):
        for _ in range(ROUNDS):
            for a, b in self.meetings:
                self.send(a, "meet", b)
        self.epoch += 1

    def run(self, steps):
        told = restored = False
        for step in steps:
            if step == ("all",):
                self.all()
                continue
            device, op, *args = step
            self.send("-", "wait", str(self.step_ms))
            if not told and device not in "AE":
                self.send("A", "meet", "D")
                told = True
            if op in ACTS:
                self.marks += 1
                act = (op, *("%s%d" % (device, self.marks) if a == "@" else a for a in args))
                who = ("E" if restored else device) + str(self.epoch)
                self.parts.setdefault(who, []).append(act)
                self.order = [w for w in self.order if w != who] + [who]
                self.act(device, act)
            else:
                self.send(device, op, *args)
                restored |= op == "restore"  # its second life
                self.oks += op not in ("meet", "invite", "brake", "kill", "image", "restore", "start")

    # -- what must come of it --

    def of(self, outcome):
        """The same with another outcome."""
        self.wants = list(self.wanted(outcome))
        return self

    def wanted(self, outcome):
        """(merge, conflicts, what is set aside) of each way in which it may end."""
        blamed = [w for w in ("A0", "B0", "C0") if w in self.parts]
        for way in outcome.split("; or "):
            clauses = way.split("; ")
            aside = {ASIDE[c] for c in clauses if c in ASIDE}
            text = "; ".join(c for c in clauses if c not in ASIDE)
            for left_out in (blamed[:1] if blamed[0] == "A0" else blamed) if aside else [None]:
                parts = {w: p for w, p in self.parts.items() if w != left_out}
                merge = Members(self.base.plain, list(parts.values()), list(parts), self.order)
                try:
                    merge.read(text) if text else merge.settle()
                except rows.Unclear:
                    if len(blamed) < 2 or blamed[0] == "A0":
                        raise
                    continue
                yield merge, merge.conflicts(), aside

    def check(self, out):
        """What is wrong with what members said; None if nothing."""
        blocks = [[]]
        for line in out:
            blocks[-1].append(line)
            if re.match("A=", line):
                blocks.append([])
        said = [x for x in out if x in ("ok", "no")]
        if len(blocks) != len(self.shows) + 1 or said != ["ok"] * self.oks:
            return "not all was done: " + " ".join(said + out[-2:])
        first, *last = [self.read(b) for b in blocks[:-1]]
        roster = last[3][3]
        ids = {p: e.ino for p, e in first[0].items()}
        for merge, listed, aside in self.wants:
            self.merge, self.listed = merge, listed
            why, inos = None, None
            for d, (got, conflicts, kept, roles) in zip(self.shows[1:], last):
                if "%s=0" % d in roster or ("held" in aside and d not in "BC"):
                    continue  # no member any more; the device itself, or one that must not decide
                if roles != roster:
                    why = "%s: the roster is %s, on D %s" % (d, roles, roster)
                why = why or self.compare(got, conflicts, ids=ids)
                inos = inos or {p: e.ino for p, e in got.items()}
                if not why and inos != {p: e.ino for p, e in got.items()}:
                    why = "inodes are not those of the others"
                if not why and {k for k, _ in kept} != aside:
                    why = "aside: %s, should be %s" % (kept, aside)
                if why:
                    why = "%s: %s" % (d, why)
                    break
            if not why:
                return None
        return why

    def linked_twice(self, x):
        return False

    @staticmethod
    def read(block):
        """(entries by path, conflicts, what is set aside, the roster) of what one device shows."""
        def name(path):
            return re.sub(r" \(conflict (\w+) [\d-]* \d{6}\)", lambda m: "~" + NAMES.get(m[1], m[1]), path)
        lines = [x.split("\t") for x in block if x not in ("ok", "no")]
        stats = {x[0]: x[1:] for x in lines if len(x) == 4}
        got = {name(x[0]): cases.Entry(x[1], x[2] or None, int(x[3], 8), (), 0, 0, int(stats[x[0]][0]), x[5])
               for x in lines if len(x) == 6}
        listed = {(x[0][2:], name(x[1])) for x in lines if x[0].startswith("! ")}
        aside = {(x[0][2:], x[1]) for x in lines if x[0].startswith("~ ")}
        return got, listed, aside, block[-1]


def orders():
    """In which two meet after each other."""
    pairs = ["AB", "AC", "AD", "BC", "BD", "CD"]
    yield pairs
    yield pairs[::-1]
    yield ["CD", "AD", "BC", "AB", "BD", "AC"]
    yield ["BD", "BC", "AC", "AB", "CD", "AD"]
    if os.environ.get("PEERFS_FULL"):
        yield from itertools.islice(itertools.permutations(pairs), 7, None, 13)


def plays(page):
    found = [(r.a, r.b) for r in page]
    for key in found:
        if key not in PLAYS:
            raise rows.Unclear("nobody plays the row %r | %r" % key)
    for key in PLAYS:
        if found.count(key) != 1:
            raise rows.Unclear("not once on the page: %r | %r" % key)
    for row in page:
        times = 4 if "; or " in row.outcome else 1  # each way comes: records of the roster go by their hashes
        for k, meetings in enumerate([*orders()] * times):
            try:
                yield Play(row, meetings, STEP_MS + k)
            except (rows.Unclear, KeyError, ValueError, AssertionError) as e:
                raise rows.Unclear("%s | %s: %r" % (row.a, row.b, e)) from e


def run(program, some):
    text = "".join("\n".join(p.lines) + "\n" for p in some)
    p = subprocess.run([program], input=text.encode(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    parts = []
    for line in p.stdout.decode(errors="replace").splitlines():
        if line == some[min(len(parts), len(some) - 1)].title:
            parts.append([])
        elif parts:
            parts[-1].append(line)
    return parts + [["ended with %d" % p.returncode]] * (len(some) - len(parts))


def others(outcome):
    """Outcomes that a row might have had: each way in which it may end, changed."""
    ways = outcome.split("; or ")
    for k, way in enumerate(ways):
        clauses = way.split("; ")
        aside = [c for c in clauses if c != QUARANTINED]
        for other in (aside if QUARANTINED in clauses else [*clauses, QUARANTINED], [*clauses, "t is gone"],
                      [*clauses, "mostly"], [c.replace(", with the edit", "") for c in clauses]):
            if other != clauses:
                yield "; or ".join([*ways[:k], "; ".join(other), *ways[k + 1:]])


def bound(page, todo, outs):
    """A row too many or too few, or an outcome that is not what comes of it, fails."""
    def passes(play, *args):
        try:
            return not play(*args)
        except rows.Unclear:
            return False
    wrong = (page[1:], page + [rows.Row("edit f", "praised", "f remains")], page + page[:1])
    bad = [r[-1] for r in wrong if passes(lambda r=r: not list(plays(r)))]
    for row in page:
        those = [(p, out) for p, out in zip(todo, outs) if p.row == row]
        for outcome in others(row.outcome):
            if those and all(passes(lambda p=p, out=out: p.of(outcome).check(out)) for p, out in those):
                bad.append((row, outcome))
    if bad:
        print("FAILED:", bound.__doc__, *bad, sep="\n    ")
    return len(bad)


def main():
    program, words = os.environ.get("MEMBERS", "tests/model/members"), sys.argv[1:]
    page = rows.page_rows(os.environ.get("PAGE", rows.PAGE), SECTION)
    todo = [p for p in plays(page) if all(w in p.title for w in words)]
    failed = {}
    outs = run(program, todo)
    for p, out in zip(todo, outs):
        why = p.check(out)
        if why:
            failed.setdefault(p.title, []).append((p, why, out))
    for title, those in failed.items():
        p, why, out = those[0]
        print("FAILED %d times: %s; %s\n    %s" % (len(those), title, " ".join(p.meetings), why))
        if words:
            print("\n".join(p.lines), "\n".join(out), sep="\n")
    print("%d plays, %d failed" % (len(todo), sum(map(len, failed.values()))))
    return 1 if failed or not todo or bound(page, todo, outs) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except rows.Unclear as e:
        print("UNCLEAR", e)
        sys.exit(1)
