# SPDX-License-Identifier: MIT
"""A history that the model goes through, as a script for replay and the output that it must give."""
import hashlib
import itertools
import random

import check
import peerfs_model as m


def text_of(r):
    """The view of a replica as replay prints it."""
    out = []
    for path, (typ, data, mode, xattrs, i) in sorted(r.view().items(), key=lambda x: x[0].encode()):
        xs = "".join("%s=%s," % x for x in xattrs)
        out.append("%s\t%s\t%s\t%o\t%s\t%d.%d\n" % (path, typ, data or "", mode, xs, *i))
    out += sorted("! %s\t%s\n" % c for c in r.conflicts())
    return "".join(out)


def digest(text):
    return hashlib.blake2b(text.encode(), digest_size=32).hexdigest()[:32]


class Script:
    """Runs a history in the model; collects replay's input and the output it must give."""

    def __init__(self, devs, title, full=False, gc=False):
        self.devs, self.full, self.gc = devs, full, gc
        self.lines, self.want = ["-\t" + title], [title]
        self.w = check.World(devs, (), gc)

    def send(self, *words):
        self.lines.append("\t".join(str(x) for x in words))

    def show(self, d, r=None):
        r = r or self.w.r[d]
        if self.full:
            self.send(d, "view")
            self.want += text_of(r).splitlines()
        else:
            self.send(d, "hash")
            self.want.append(digest(text_of(r)))

    def step(self, s, show=True):
        d, op, *args = s
        r = self.w.r[d]
        if op == "gc":
            if self.gc:
                self.w.step(s)
                self.send(d, "gc", "".join(self.devs))
                self.show(d)
            return
        if "?" in args:
            args[args.index("?")] = next((p for p in sorted(r.view()) if "(conflict" in p), "/none")
        if op in ("pull", "cut", "tick", "restart", "rmrf", "hold", "release"):
            self.w.step((d, op, *args))
            self.send(d, op, *[a for a in args if a is not None])
        else:
            if op == "resolve" and args[1] != "all" and m.split(args[0])[0] != m.split(args[1])[0]:
                return
            ok = check.do(r, op, args)
            self.send(d, op, *args)
            self.want.append("ok" if ok else "no")
        if show:
            self.show(d)

    def converge(self):
        for _ in range(2):
            for a, b in itertools.permutations(self.devs, 2):
                self.step((a, "pull", b), False)

    def arrive(self, rng):
        """A replica Z that gets all bundles in some causal order."""
        log = self.w.r[self.devs[0]].log
        todo = [d for d in log for _ in log[d]]
        rng.shuffle(todo)
        z, pos = m.Replica("Z"), dict.fromkeys(log, 0)
        while todo:
            for k, d in enumerate(todo):
                if z.receive(log[d][pos[d]]):
                    self.send("Z", "receive", d)
                    pos[d] += 1
                    del todo[k]
                    break
        self.show("Z", z)
        self.send("Z", "disputed")
        self.want.append(str(int(bool(z.disputed()))))

    def play(self, steps, base, rng):
        for s in base:
            self.step(s, False)
        self.converge()
        for k, s in enumerate(steps):
            self.step(s)
            if k % 4 == 3 and not self.gc:      # an import restarts the wait of the tombstones
                self.send(s[0], "reload")
        for d in self.devs:
            self.step((d, "release"), False)
        self.converge()
        for d in self.devs:
            self.show(d)
        self.arrive(rng)
        for d in self.devs if self.gc else ():
            self.step((d, "gc"))
            self.send(d, "left")
            self.want.append(str(len(self.w.r[d].inodes)))
        for d in self.devs:                     # no operation wrote more than it must
            self.send(d, "ops")
            self.want.append(str(self.w.r[d].ops))
        for d in self.devs:
            self.send(d, "digest")
            self.want.append("DIGEST")
        return self
