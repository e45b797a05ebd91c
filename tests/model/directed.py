# SPDX-License-Identifier: MIT
"""Histories of several rounds that end in something a user was promised; on the model and on the core in C.

Each is a sentence, what devices do (steps of check.py; "sync" exchanges everything), and what all must
show then: contents by path, with f~A for the conflict copy that A wrote, and the list of conflicts.
"""
import re

import check
import compare

# "?": the path of the one conflict copy there is.
TRIALS = (
    ("lineage passes through safe-saves: who saw the last one replaces it, who did not is beside it",
     [("A", "create", "/f", "0"), "sync", ("A", "safe_save", "/f", "a1"), ("B", "tick", 5000), ("B", "safe_save", "/f", "b1"),
      "sync", ("A", "tick", 9000), ("A", "write", "/f", "a2"), "sync", ("C", "safe_save", "/f", "c3"), "sync",
      ("B", "write", "/f", "b4"), "sync"],
     {"/f": "b4", "/f~A": "a1"}, [("a copy", "/f~A")]),
    ("a safe-save of a safe-save does not contend with the first",
     [("A", "create", "/f", "0"), "sync", ("A", "safe_save", "/f", "a1"), ("A", "cut",), ("A", "safe_save", "/f", "a2"),
      ("A", "safe_save", "/f", "a3"), ("B", "pull", "A", 1), "sync"],
     {"/f": "a3"}, []),
    ("both save over the same old version, again and again, and each time one copy comes of it",
     [("A", "create", "/f", "0"), "sync", ("A", "safe_save", "/f", "a1"), ("B", "tick", 5000), ("B", "safe_save", "/f", "b1"),
      "sync", ("A", "unlink", "?"), "sync", ("A", "tick", 60000), ("A", "safe_save", "/f", "a2"), ("B", "safe_save", "/f", "b2"),
      "sync", ("B", "unlink", "?"), "sync", ("C", "tick", 90000), ("C", "write", "/f", "c3"), "sync"],
     {"/f": "c3"}, []),
    ("a file that was edited while an editor had it aside contends with the new one, at its name",
     [("A", "create", "/f", "0"), "sync", ("A", "rename", "/f", "/f~"), ("A", "create", "/f", "a"), ("A", "cut"), ("B", "tick", 5000),
      ("B", "write", "/f", "b"), ("B", "pull", "A"), ("A", "unlink", "/f~"), "sync"],
     {"/f": "b", "/f~A": "a"}, [("a copy", "/f~A")]),
    ("who removes a file long after it was moved away removes that, not what stands in its place",
     [("A", "create", "/f", "0"), "sync", ("A", "rename", "/f", "/old"), ("A", "create", "/f", "a"), ("A", "tick", 61000),
      ("A", "unlink", "/old"), ("B", "write", "/f", "b"), "sync"],
     {"/f": "a", "/old": "b"}, [("kept: edited while deleted", "/old")]),
    ("a file that somebody else put in the place of one moved away does not inherit its name",
     [("A", "create", "/f", "0"), "sync", ("A", "rename", "/f", "/old"), "sync", ("B", "create", "/f", "b"), "sync",
      ("A", "unlink", "/old"), ("C", "write", "/old", "c"), "sync"],
     {"/f": "b", "/old": "c"}, [("kept: edited while deleted", "/old")]),
    *((f"a program that removes a file and renames {tmp} to it has made no backup: an edit stays at the file's name",
       [("A", "create", tmp, "0"), ("A", "tick", writing), ("A", "rename", tmp, doc), "sync", ("A", "tick", 9000),
        ("A", "create", tmp, "a"), ("A", "unlink", doc), ("B", "write", doc, "b"), ("A", "unlink", tmp), "sync"],
       {doc: "b"}, [("kept: edited while deleted", doc)])
      for doc, tmp, writing in [("/f", "/.f", 20000), ("/f", "/f.part", 20000), ("/.f", "/.f.tmp", 20000), ("/f", "/x7", 10)]),
    *((f"a slow save of a new file, with the backup {backup}: an edit stays at the file's name",
       [("A", "create", "/f", "0"), "sync", ("A", "tick", pause), ("A", "rename", "/f", backup), ("A", "create", "/f", "a"),
        ("A", "tick", 9000), ("A", "unlink", backup), ("B", "tick", 90000), ("B", "write", "/f", "b"), "sync"],
       {"/f": "b", "/f~A": "a"}, [("a copy", "/f~A")])
      for backup, pause in [("/f.bak", 10), ("/.f", 10), ("/x7", 20000)]),
    ("two files that changed places, one of which goes: the other was saved over it",
     [("A", "create", "/f", "0"), "sync", ("A", "create", "/new", "a"), ("A", "exchange", "/new", "/f"), ("A", "unlink", "/new"),
      ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync"],
     {"/f": "b", "/f~A": "a"}, [("a copy", "/f~A")]),
    ("a file that takes over another's name, which is younger than its own, still keeps what it won against beside it",
     [("B", "create", "/new", "n"), "sync", ("B", "tick", 1000), ("B", "create", "/f", "b"), ("A", "tick", 5000), ("A", "create", "/f", "a"),
      ("A", "exchange", "/new", "/f"), "sync", ("A", "unlink", "/new"), "sync"],
     {"/f": "n", "/f~B": "b"}, [("a copy", "/f~B")]),
    ("an edit follows the file through renames of it and of the directories above",
     [("A", "mkdir", "/d"), ("A", "mkdir", "/e"), ("A", "create", "/f", "0"), "sync", ("A", "rename", "/f", "/d/n"),
      ("B", "write", "/f", "b"), ("C", "rename", "/d", "/e/d"), "sync"],
     {"/e": "dir", "/e/d": "dir", "/e/d/n": "b"}, []),
    ("of three moves in a circle the latest is skipped, and listed until somebody moves it",
     [("A", "mkdir", "/x"), ("A", "mkdir", "/y"), ("A", "mkdir", "/z"), "sync", ("A", "rename", "/x", "/y/x"), ("B", "tick", 5000),
      ("B", "rename", "/y", "/z/y"), ("C", "tick", 9000), ("C", "rename", "/z", "/x/z"), "sync"],
     {"/z": "dir", "/z/y": "dir", "/z/y/x": "dir"}, [("move skipped", "/z")]),
    ("a skipped move is over when somebody moves the directory",
     [("A", "mkdir", "/x"), ("A", "mkdir", "/y"), "sync", ("A", "rename", "/x", "/y/x"), ("B", "tick", 5000),
      ("B", "rename", "/y", "/x/y"), "sync", ("A", "rename", "/y", "/w"), "sync"],
     {"/w": "dir", "/w/x": "dir"}, []),
    ("a directory moved to two places is listed until somebody moves it again",
     [("A", "mkdir", "/x"), "sync", ("A", "rename", "/x", "/y"), ("B", "tick", 5000), ("B", "rename", "/x", "/z"), "sync",
      ("C", "rename", "/z", "/y"), "sync"],
     {"/y": "dir"}, []),
    ("rm -r keeps what it had not seen, as deep as it is, and only that",
     [("A", "mkdir", "/d"), ("A", "create", "/d/g", "0"), ("A", "create", "/d/k", "0"), "sync", ("A", "rmrf", "/d"),
      ("B", "mkdir", "/d/a"), ("B", "mkdir", "/d/a/b"), ("B", "create", "/d/a/b/x", "b"), ("C", "write", "/d/g", "c"), "sync"],
     {"/d": "dir", "/d/a": "dir", "/d/a/b": "dir", "/d/a/b/x": "b", "/d/g": "c"},
     [("kept: edited while deleted", "/d/g"), ("kept: has survivors", "/d")]),
    ("rm -r by somebody who has seen all of it is the end",
     [("A", "mkdir", "/d"), ("A", "create", "/d/g", "0"), "sync", ("A", "rmrf", "/d"), ("B", "create", "/d/x", "b"),
      ("C", "write", "/d/g", "c"), "sync", ("B", "rmrf", "/d"), "sync"],
     {}, []),
    ("hard links made and removed by different members are one file",
     [("A", "create", "/f", "0"), "sync", ("B", "link", "/f", "/h"), ("C", "link", "/f", "/k"), "sync", ("A", "write", "/h", "a"),
      ("B", "unlink", "/f"), ("C", "unlink", "/k"), "sync"],
     {"/h": "a"}, []),
    ("a conflict is over for all when its copy is deleted",
     [("A", "create", "/f", "0"), "sync", ("A", "write", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync",
      ("C", "unlink", "?"), "sync"],
     {"/f": "b"}, []),
    ("a conflict is over for all when two delete its copy",
     [("A", "create", "/f", "0"), "sync", ("A", "write", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync",
      ("C", "unlink", "?"), ("A", "unlink", "?"), "sync"],
     {"/f": "b"}, []),
    ("a conflict is over for all when its copy is renamed over the file",
     [("A", "create", "/f", "0"), "sync", ("A", "write", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync",
      ("C", "rename", "?", "/f"), "sync"],
     {"/f": "a"}, []),
    ("a conflict is over for all when the file is renamed over its copy, and back",
     [("A", "create", "/f", "0"), "sync", ("A", "write", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync",
      ("C", "rename", "/f", "?"), "sync", ("A", "rename", "?", "/f"), "sync"],
     {"/f": "b"}, []),
    ("a conflict is over for all when the copy is renamed",
     [("A", "create", "/f", "0"), "sync", ("A", "write", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync",
      ("C", "rename", "?", "/mine"), "sync"],
     {"/f": "b", "/mine": "a"}, []),
    ("a conflict of names is over for all when the copy is deleted",
     [("A", "create", "/f", "a"), ("B", "tick", 5000), ("B", "create", "/f", "b"), "sync", ("C", "unlink", "?"), "sync"],
     {"/f": "a"}, []),
    ("a safe-save and an edit are one conflict, whoever was later",
     [("A", "create", "/f", "0"), ("A", "create", "/g", "0"), "sync", ("A", "safe_save", "/f", "a"), ("A", "write", "/g", "a"),
      ("B", "tick", 5000), ("B", "write", "/f", "b"), ("B", "safe_save", "/g", "b"), "sync"],
     {"/f": "b", "/f~A": "a", "/g": "b", "/g~A": "a"}, [("a copy", "/f~A"), ("a copy", "/g~A")]),
    ("a safe-save against an edit is over for all when the copy is deleted",
     [("A", "create", "/f", "0"), "sync", ("A", "safe_save", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync",
      ("C", "unlink", "?"), "sync"],
     {"/f": "b"}, []),
    ("a safe-save against an edit is over for all when the copy is renamed, or renamed over the file",
     [("A", "create", "/f", "0"), "sync", ("A", "safe_save", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"), "sync",
      ("C", "rename", "?", "/g"), "sync", ("A", "safe_save", "/g", "a2"), ("B", "tick", 9000), ("B", "write", "/g", "b2"), "sync",
      ("C", "rename", "?", "/g"), "sync"],
     {"/f": "b", "/g": "a2"}, []),
    ("a kept file is over for all when somebody writes it or removes it",
     [("A", "create", "/f", "0"), ("A", "create", "/g", "0"), "sync", ("A", "write", "/f", "a"), ("A", "write", "/g", "a"),
      ("B", "unlink", "/f"), ("B", "unlink", "/g"), "sync", ("C", "write", "/f", "c"), ("C", "unlink", "/g"), "sync"],
     {"/f": "c"}, []),
    ("an edit and a removal with the same bytes put back are no conflict",
     [("A", "create", "/f", "0"), "sync", ("A", "write", "/f", "same"), ("B", "tick", 5000), ("B", "safe_save", "/f", "same"),
      ("C", "unlink", "/f"), ("C", "create", "/f", "same"), "sync"],
     {"/f": "same"}, []),
    ("an edit under a conflict name survives when a concurrent pin replaces the rename that had won over a removal",
     [("A", "create", "/w", "w"), ("A", "create", "/f", "0"), "sync", ("A", "rename", "/f", "/g"), ("A", "cut"),
      ("B", "unlink", "/f"), ("B", "cut"), ("C", "rename", "/w", "/g"), ("C", "cut"), ("C", "pull", "A"), ("A", "pull", "B"),
      ("A", "pull", "C"), ("A", "write", "?", "a"), ("C", "rename", "/g", "/h"), "sync"],
     {"/h": "w", "/g~A": "a"}, [("a copy", "/g~A")]),
    ("a discarded version keeps nothing after a pin has replaced its removal; the copy that was pinned with it stays",
     [("A", "create", "/f", "0"), "sync", ("A", "write", "/f", "a"), ("B", "tick", 5000), ("B", "write", "/f", "b"),
      ("B", "unlink", "/f"), ("B", "mkdir", "/f"), ("B", "pull", "A"), ("A", "unlink", "/f"), ("B", "rmdir", "/f"), "sync"],
     {"/f~A": "a"}, [("a copy", "/f~A")]),
)


def short(path):
    return re.sub(r" \(conflict (.) [0-9-]* \d{6}\)", r"~\1", path)


def spelled(steps):
    out = []
    for s in steps:
        out += check.SYNC if s == "sync" else [s]
    return out


def run(replay):
    """How many failed; each is told."""
    trial = compare.Trial(replay, True)
    failed = 0
    for what, steps, want, listed in TRIALS:
        script = compare.Script("ABC", "history " + what)
        for s in spelled(steps):
            script.step(s)
        script.converge()
        shown = script.w.r["C"]
        got = {short(p): e[1] or e[0] for p, e in shown.view().items()}
        told = [("a copy" if k in ("content", "name", "copy") else k, short(p)) for k, p in shown.conflicts()]
        for d in "ABC":
            script.show(d)
        if got != want or told != listed:
            failed += 1
            print("FAILED: %s\n    %s %s" % (what, got, told))
        elif not compare.same(trial.run([script])[0], script.want):
            failed += 1
            print("FAILED: the core in C shows another tree:", what)
    return failed
