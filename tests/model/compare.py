#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The view in C against the model: both go through the same histories and must show the same.

    compare.py REPLAY [--random N] [--seed S] [--seconds T] [--exhaustive SLICE/OF] [--watch]
               [--roles | --forks | --checkpoints]

Histories come from check.py: the rows of the matrix, random ones, small ones exhaustively.  After each
step the acting device's whole view and conflict list are compared, at the end those of all devices, and
of a replica that received all bundles in another causal order.

With --roles members are removed, retired, rejected, made readers or accepted while they write.  Their bundles and
these decisions are then heard by a node, the whole core with log and roster: in an order in which causes come first
and the tree is compared each time a decision has come, and in two of all orders, where it is compared at the end: in
one of these the decisions come last.

With --forks members have several lives that go on under the same numbers, and the node hears all (lives.py).

With --checkpoints replicas make checkpoints of a history and go on from them (checkpoints.py).
"""
import argparse
import contextlib
import itertools
import random
import subprocess
import sys
import time

import check
import checkpoints
import lives
import peerfs_log
import peerfs_model as m
from script import Script, digest, text_of

# A seed of --roles that found a fault: what waited for a decision vouched for bundles set aside a moment before.
FOUND = (3200021,)


class Roles(Script):
    """A history, and what a node makes of it that also hears of decisions about its members."""

    def __init__(self, devs, title):
        super().__init__(devs, title)
        self.lines.append("=\tfolder")
        self.decisions, self.births = [], {}

    def told(self):
        return "%s, decided: %s" % (self.devs, "; ".join("%s %s %s" % d for d in self.decisions))

    def decide(self, kind, subject, d):
        """With what device d has applied by now."""
        self.step((d, "cut"), False)
        vec = dict(self.w.r[d].vec)
        self.decisions.append(m.Decision(kind, subject, vec))
        self.say("decide", kind, subject, *("%s=%d" % ("".join(x), n) for x, n in sorted(vec.items())))

    def begin(self, device):
        """The device hears of what is decided, and goes on in a new incarnation from what is accepted."""
        name = "NOPQRS"["ABCDEF".index(device)]
        for x in ("release", "cut"):
            self.step((device, x), False)
        old, h = self.w.r[device], peerfs_log.Hearer(self.births)
        h.decisions = self.decisions
        for log, bundles in old.log.items():
            h.held[log] = list(bundles)
        z = h.view_of()
        log = peerfs_log.Next(name)
        self.births[log] = peerfs_log.Birth(device, (device, z.vec.get(device, 0)), len(self.decisions))
        self.say("next", device, z.vec.get(device, 0))
        for x in z.order:
            self.send(name, "receive", "".join(x))
        self.send(name, "tick", old.now)
        z.dev, z.now = log, old.now
        self.w.r[name] = z
        self.devs += name

    def say(self, *words):
        self.lines.append("\t".join(["=", *map(str, words)]))

    def shown(self, h):
        z = h.view_of()
        self.say("applied")
        self.want.append("applied " + " ".join(str(z.vec.get(d, 0)) for d in "ABCDEF"))
        self.say("hash")
        self.want.append(digest(text_of(z)))

    def hear(self, h, x):
        if isinstance(x, m.Decision):
            h.decisions.append(x)
            self.say("roster", len(h.decisions))
        else:
            h.held[x.dev].append(x)
            self.say("hear", "".join(x.dev), x.seq)

    def gone(self):
        """Devices that write in a new incarnation."""
        return [b.device for b in self.births.values()]

    def go_on(self, rng, k):
        """One that began after a decision writes, somebody hears of it."""
        name = "".join(rng.choice(sorted(self.births)))
        self.step(check.random_op(rng, self.w.r[name], name, k, check.MIXED), False)
        others = [d for d in self.devs if d not in self.gone() and d not in self.births]
        if others and rng.random() < 0.5:
            self.step((rng.choice(others), "pull", name), False)

    def causal(self, rng):
        """All bundles in an order in which causes come first, with the decisions among them."""
        todo = [b for d in self.devs for b in self.w.r[d].log[self.w.r[d].dev]]
        z, out = m.Replica("Z"), []
        while todo:
            ready = [b for b in todo if b.seq == z.vec.get(b.dev, 0) + 1 and
                     all(z.vec.get(d, 0) >= s for d, s in b.v.items())]
            b = rng.choice(ready)
            z.vec[b.dev] = b.seq
            todo.remove(b)
            out.append(b)
        at = sorted(rng.randint(0, len(out)) for _ in self.decisions)
        for k, x in enumerate(self.decisions):  # whoever began knowing of it names it
            first = [n for n, b in enumerate(out) if b.dev in self.births and self.births[b.dev].known > k]
            at[k] = min([at[k], *first])
        for k, n in reversed(list(enumerate(at))):
            out.insert(n, self.decisions[k])
        return out

    def judged(self, rng):
        for d in self.devs:
            self.step((d, "cut"), False)
        self.say("publish")
        order = self.causal(rng)
        self.say("fresh")
        h = peerfs_log.Hearer(self.births)
        for k, x in enumerate(order):
            self.hear(h, x)
            if isinstance(x, m.Decision) or k == len(order) - 1:
                self.shown(h)
        end = self.want[-2:]                    # what any order comes to
        last = [x for x in order if not isinstance(x, m.Decision)]
        rng.shuffle(last)
        mixed = last[:]
        for k, at in enumerate(sorted(rng.randint(0, len(last)) for _ in self.decisions)):
            mixed.insert(at + k, k)
        last += range(len(self.decisions))      # bundles that name a decision wait for it
        for arrivals in (mixed, last):
            self.say("fresh")
            for x in arrivals:
                self.say(*(("roster", x + 1) if isinstance(x, int) else ("hear", "".join(x.dev), x.seq)))
            self.say("applied")
            self.say("hash")
            self.want += end
        return self


def roles(t, seed):
    """A random history of two to six devices, one to three decisions in it."""
    rng = random.Random(seed)
    devs = "ABCDEF"[:rng.randint(2, 6)]
    _, steps = check.random_history(seed, seed % 2 == 1, devs)
    s = Roles(devs, "history roles %d" % seed)
    for x in check.BASE:
        s.step(x, False)
    s.converge()
    when = [rng.randrange(len(steps)) for _ in range(rng.randint(1, 3))]
    for k, x in enumerate(steps):
        if s.births:
            s.go_on(rng, k)
            x = x[:3] if x[1] == "pull" else x  # in which order they come is not the same then
        if x[0] not in s.gone():
            s.step(x, False)
        for _ in range(when.count(k)):
            kind, subject, d = rng.choice(["remove", "retire", "reject", "reader", "accept"]), *rng.sample(devs, 2)
            s.decide(kind, subject, d)
            if kind == "reject" and {d.kind for d in s.decisions if d.subject == subject} <= {"reject", "accept"} and \
                    subject not in s.gone() and rng.random() < 0.8:
                s.begin(subject)
    for d in devs:
        s.step((d, "release"), False)
    return s.judged(rng)


def all_heard(t, make, seeds, end):
    """Histories that a node hears."""
    with incarnations(t):
        run_heard(t, make, seeds, end)


@contextlib.contextmanager
def incarnations(t):
    """The model counts in the incarnations of replay's members."""
    numbers = t.run_text("-\tincs\n=\tincs\n").splitlines()[1:]
    m.INCS.update(zip("ABCDEFNOPQRS", map(int, numbers)))
    try:
        yield
    finally:
        m.INCS.clear()


def run_heard(t, make, seeds, end):
    for seed in seeds:
        if time.time() > end or t.failed > 3:
            break
        try:
            s = make(t, seed)
        except Exception as e:
            print("the model failed on seed", seed, repr(e))
            t.failed += 1
            continue
        got = t.run([s])[0]
        if same(got, s.want):
            t.passed += 1
            continue
        t.failed += 1
        print("FAILED", s.want[0], "of", s.told())
        for k, (g, w) in enumerate(itertools.zip_longest(got, filled_in(got, s.want))):
            if g != w:
                print("  line %d, %s\n    C     %s\n    model %s" % (k, s.want[k:k + 1], g, w))
                break


def same(got, want):
    """Whether outputs agree; digests only among those with the same label."""
    if len(got) != len(want):
        return False
    return got == filled_in(got, want)


def filled_in(got, want):
    """Replace each label of a digest by the first output that has it."""
    first = {}
    return [first.setdefault(w, g) if w.startswith("DIGEST") else w for g, w in zip(got, want)] + want[len(got):]


class Trial:
    def __init__(self, replay, watch):
        self.replay, self.watch, self.env = replay, watch, None
        self.batch, self.passed, self.failed = [], 0, 0

    def run_text(self, text):
        p = subprocess.run([self.replay], input=text.encode(), stdout=subprocess.PIPE, check=True, env=self.env)
        return p.stdout.decode()

    def run(self, scripts):
        """Output of replay, cut by history."""
        text = "".join("\n".join(s.lines) + "\n" for s in scripts)
        p = subprocess.run([self.replay] + (["-c"] if self.watch else []), input=text.encode(),
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        out = p.stdout.decode(errors="replace").splitlines()
        parts = []
        for line in out:
            if line.startswith("history "):
                parts.append([])
            if parts:
                parts[-1].append(line)
        if p.returncode:
            parts = parts or [[]]
            parts[-1].append("EXIT %d %s" % (p.returncode, p.stderr.decode(errors="replace")[:3000]))
        return parts + [[]] * (len(scripts) - len(parts))

    def add(self, title, devs, steps, base, seed=0, gc=False):
        title += " with gc" if gc else ""
        try:
            s = Script(devs, "history " + title, gc=gc).play(steps, base, random.Random(seed))
        except Exception as e:
            print("the model failed on", title, repr(e), steps)
            self.failed += 1
            return
        self.batch.append((s, devs, steps, base, seed, gc))
        if len(self.batch) >= 200:
            self.flush()

    def flush(self):
        todo, self.batch = self.batch, []
        while todo:
            parts = self.run([x[0] for x in todo])
            bad = next((k for k, (x, p) in enumerate(zip(todo, parts)) if not same(p, x[0].want)), None)
            if bad is None:
                self.passed += len(todo)
                return
            self.passed += bad
            self.failed += 1
            if self.failed <= 3:
                self.explain(*todo[bad])
            todo = todo[bad + 1:]

    def fails(self, devs, steps, base, seed, gc):
        try:
            s = Script(devs, "history of", gc=gc).play(steps, base, random.Random(seed))
        except Exception:
            return False
        return not same(self.run([s])[0], s.want)

    def explain(self, s, devs, steps, base, seed, gc):
        size = max(1, len(steps) // 2)
        while size:
            k = 0
            while k < len(steps):
                less = steps[:k] + steps[k + size:]
                if self.fails(devs, less, base, seed, gc):
                    steps = less
                else:
                    k += size
            size //= 2
        print("FAILED", s.want[0], "of", devs)
        for x in steps:
            print("    ", x)
        s = Script(devs, "history of", True, gc).play(steps, base, random.Random(seed))
        got = self.run([s])[0]
        for k, (g, w) in enumerate(itertools.zip_longest(got, s.want)):
            if g != w and w != "DIGEST":
                print("  line %d\n    C     %s\n    model %s" % (k, g, w))
                break
        sys.stdout.flush()


def matrix(t):
    for row in check.MATRIX:
        for late in "AB":
            for gc in (False, True):
                t.add("%s, %s later" % (row[0], late), "AB", check.row_steps(row, late), check.M, gc=gc)
    for title, devs, steps in check.DIRECTED:
        for gc in (False, True):
            t.add(title, devs, steps, check.BASE, gc=gc)


def exhaustive(t, part, parts):
    pairs = itertools.product(check.ALPHABET, check.ALPHABET, check.SECOND, check.SECOND, "AB")
    for k, (x, y, u, v, late) in enumerate(pairs):
        if k % parts == part:
            st = check.stepper
            steps = [(late, "tick", 5000), st("A", x, 0), st("B", y, 0), ("A", "pull", "B"), ("B", "pull", "A"),
                     ("A", "tick", 5000), ("B", "tick", 5000), (late, "tick", 5000), st("A", u, 1), st("B", v, 1)]
            t.add("second %d" % k, "AB", steps, check.BASE)


def small(t, part, parts):
    seqs = [()] + [(x,) for x in check.ALPHABET] + list(itertools.product(check.ALPHABET, repeat=2))
    for k, (x, y, late) in enumerate((x, y, late) for x in seqs for y in seqs for late in "AB"):
        if k % parts != part:
            continue
        steps = [(late, "tick", 5000)]
        for dev, ops in (("A", x), ("B", y)):
            for j, op in enumerate(ops):
                steps += [check.stepper(dev, op, j), (dev, "cut")]
        t.add("exhaustive %d" % k, "AB", steps, check.BASE)


def main():
    ap = argparse.ArgumentParser()
    ap.add_argument("replay")
    ap.add_argument("--random", type=int, default=1000000)
    ap.add_argument("--seed", type=int, default=1)
    ap.add_argument("--seconds", type=float, default=25)
    ap.add_argument("--exhaustive", default="")
    ap.add_argument("--watch", action="store_true")
    ap.add_argument("--roles", action="store_true")
    ap.add_argument("--forks", action="store_true")
    ap.add_argument("--checkpoints", action="store_true")
    opt = ap.parse_args()
    t, end = Trial(opt.replay, opt.watch), time.time() + opt.seconds
    if opt.checkpoints:
        run_heard(t, checkpoints.judged, [*checkpoints.FOUND, *range(opt.seed, opt.seed + opt.random)], end)
        print("%d histories with checkpoints alike, %d not" % (t.passed, t.failed))
        return t.failed > 0 or t.passed == 0
    if opt.roles or opt.forks:
        seeds = range(opt.seed, opt.seed + opt.random)
        all_heard(t, lives.judged if opt.forks else roles, [*(lives.FOUND if opt.forks else FOUND), *seeds], end)
        print("%d histories with %s alike, %d not" % (t.passed, "forks" if opt.forks else "decisions", t.failed))
        return t.failed > 0 or t.passed == 0
    matrix(t)
    if opt.exhaustive:
        part, parts = map(int, opt.exhaustive.split("/"))
        exhaustive(t, part, parts)
        small(t, part, parts)
    for seed in range(opt.seed, opt.seed + opt.random):
        if time.time() > end or t.failed > 3:
            break
        try:
            devs, steps = check.random_history(seed, seed % 2 == 1)
        except Exception as e:
            print("the model failed on seed", seed, repr(e))
            continue
        t.add("random %d" % seed, devs, steps, check.BASE, seed)
        t.add("random %d" % seed, devs, steps, check.BASE, seed, True)
    t.flush()
    print("%d histories alike, %d not" % (t.passed, t.failed))
    return t.failed > 0 or t.passed == 0


if __name__ == "__main__":
    sys.exit(main())
