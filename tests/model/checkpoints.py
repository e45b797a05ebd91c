# SPDX-License-Identifier: MIT
"""Random histories with checkpoints, for compare.py --checkpoints.

The devices write a history without checkpoints.  Other replicas then apply its bundles, and make
checkpoints on the way.

- At arbitrary cuts, later records may not have seen what was dropped.  The C code must drop and
  skip what the model does.
- At cuts that members would choose, all later bundles have seen the dropped tombstones.  Nothing
  may then differ from a replica without checkpoints: not the tree, not the history, and not the
  next checkpoint.
"""
import copy
import random

import check
import peerfs_model as m
from script import Script, digest, text_of

ROUNDS = 5
FOUND = (2837,)  # resolves a file that was renamed while it was edited


def registers_of(r):
    """The inodes of a replica and their link heads, as replay prints them."""
    return "".join("%d.%d:%s " % (*i, ",".join("%d.%d" % d for d in sorted(
        m.dot(h) for heads in r.links[i].values() for h in heads))) for i in sorted(r.inodes))


class Checkpoints(Script):
    def __init__(self, seed):
        self.rng = random.Random(seed)
        super().__init__("ABCD"[:self.rng.randint(2, 4)], "history checkpoints %d" % seed)
        self.vectors = [{}]  # each is causally closed, and covers those before it

    def told(self):
        return self.devs

    def write(self):
        """Let the devices work apart, and meet from time to time."""
        rng, ops = self.rng, self.rng.choice(check.PROFILES)
        for step in check.BASE:
            self.step(step, False)
        for k in range(ROUNDS * 12):
            if k % 12 == 0:
                self.converge()
            d, other = rng.sample(self.devs, 2)
            self.step((d, "tick", rng.choice([0, 1, 2000])), False)
            self.step(check.random_op(rng, self.w.r[d], d, k, ops), False)
            if rng.random() < 0.1:
                self.step((d, "hold", rng.choice([*self.w.r[d].view(), "/none"])), False)
            then = [(d, "cut"), (d, "cut"), (d, "release"), (d, "pull", other)]
            self.step(rng.choice(then), False)
        for d in self.devs:
            self.step((d, "release"), False)
        self.converge()
        self.log, self.end = self.w.r["A"].log, dict(self.w.r["A"].vec)
        for b in self.order({}, self.end):
            self.vectors.append({**self.vectors[-1], b.dev: b.seq})

    def order(self, start, end):
        """The bundles between two vectors, in a random order in which causes come first."""
        at, out = dict(start), []
        while not m.covers(at, end):
            heads = [self.log[d][at.get(d, 0)] for d in sorted(end) if at.get(d, 0) < end[d]]
            b = self.rng.choice([b for b in heads if m.covers(at, b.v)])
            at[b.dev] = b.seq
            out.append(b)
        return out

    def stable_cut(self, seen):
        """The least cut after which all bundles have seen a vector."""
        cut = dict(seen)
        for b in (b for bundles in self.log.values() for b in bundles if not m.covers(b.v, seen)):
            cut = m.join(cut, {b.dev: b.seq})
        while True:
            whole = m.join(cut, *(b.v for d, seq in cut.items() for b in self.log[d][:seq]))
            if whole == cut:
                return cut
            cut = whole

    def receive(self, name, bundles):
        for b in bundles:
            self.send(name, "receive", b.dev)

    def expect(self, name, question, answer):
        self.send(name, question)
        self.want.append(answer)

    def make(self, name, start, seen, cut):
        """Let a replica go on from the vector start, and replace it by its checkpoint."""
        self.receive(name, self.order(start, seen))
        self.send(name, "mark")
        self.receive(name, self.order(seen, cut))
        self.send(name, "prune")
        self.send(name, "reload")

    def arbitrary_cuts(self):
        """Two replicas make two checkpoints each, in different orders."""
        vectors = sorted(self.rng.choices(self.vectors, k=4), key=self.vectors.index)
        model, start = m.Replica("Z"), {}
        self.send("U", "scratch")
        for k, (seen, cut) in enumerate((vectors[:2], vectors[2:])):
            model = m.checkpoint(model, self.order(start, seen), self.order(seen, cut))
            for name in "UV":
                self.make(name, start, seen, cut)
                self.expect(name, "registers", registers_of(model))
                self.expect(name, "snapshot", "DIGEST arbitrary %d" % k)
            start = cut
        for b in self.order(start, self.end):
            model.receive(b)
        for name in "UV":
            self.receive(name, self.order(start, self.end))
            self.expect(name, "hash", digest(text_of(model)))
            self.expect(name, "skipped", str(len(model.skipped)))
            self.expect(name, "snapshot", "DIGEST arbitrary end")

    def stable_cuts(self):
        """W has no checkpoint, X loads the first one, and Y makes the second from all bundles."""
        first_seen = self.rng.choice(self.vectors)
        first_cut = self.stable_cut(first_seen)
        seen = m.join(first_cut, self.rng.choice(self.vectors))
        cut = self.stable_cut(seen)
        parts = [self.order(a, b) for a, b in zip(({}, first_seen, first_cut, seen, cut),
                                                  (first_seen, first_cut, seen, cut, self.end))]
        model = m.checkpoint(m.Replica("Z"), *parts[:2])
        later = copy.deepcopy(model)
        for b in parts[2] + parts[3] + parts[4]:
            later.receive(b)
        self.receive("W", parts[0] + parts[1])
        self.send("W", "revival", "ignore")
        self.receive("W", parts[2] + parts[3] + parts[4])
        self.send("W", "copy_history")
        if any(r.kind in ("inode", "link") for r in later.skipped):  # a deleted file was still open
            self.expect("W", "revival", "1")
            return
        self.make("X", {}, first_seen, first_cut)
        self.make("X", first_cut, seen, cut)
        self.make("Y", {}, seen, cut)
        for name in "XY":
            self.expect(name, "snapshot", "DIGEST stable")
        self.send("Y", "backfill", "W")
        for name in "XY":
            self.receive(name, parts[4])
            self.expect(name, "hash", digest(text_of(self.w.r["A"])))
        for name in "WY" if not later.skipped else "":
            self.send(name, "mark")
            self.send(name, "prune")
            self.expect(name, "history", "DIGEST history")
        self.send("W", "copy_history")


def judged(_, seed):
    s = Checkpoints(seed)
    s.write()
    s.arbitrary_cuts()
    s.stable_cuts()
    return s
