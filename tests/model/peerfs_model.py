# SPDX-License-Identifier: MIT
"""Executable model of how peerfs merges: registers, view, local operations, garbage collection, checkpoints.

Ids, hashes and derived names are computed as the C does, so that both come to the same text.

One Replica is one device. It holds bundles of records; view() is a pure function of the records held.
The model recomputes everything; src/replica recomputes what a record touches; peerfs-merge(7) has the rules in words.
"""
import copy
import hashlib
import pickle
import time
from collections import namedtuple, defaultdict

ROOT = (0, 1)
SAVING = 60000 << 16                            # an editor that moved the old file away removes it by then
DROPPED = None                                  # content of a record that only drops versions

# A record. (dev, idx) is its dot, (t, dev) its stamp, v the vector of its operation; seq: the bundle it travels in.
Rec = namedtuple("Rec", "dev seq idx t v kind key val wall", defaults=(0,))
Bundle = namedtuple("Bundle", "dev seq v recs")
# A version of a file's content, kept per inode under its dot.
Version = namedtuple("Version", "dev seq idx t v content")
# Values. birth: place of a directory when made. origin: (inode, Version, attrs) of a promoted copy.
Inode = namedtuple("Inode", "type target birth origin born")
Content = namedtuple("Content", "bases content")
# place None means removed; prev is the place before; pinned: written to keep a shown place, not asked for.  A pin without
# prev is firm: what it stood beside was removed.
Link = namedtuple("Link", "place prev pinned")
# What a path shows. kind: root dir link copy. at: inode of the shown parent; nominal: name before suffixing.
Shown = namedtuple("Shown", "kind type ino n version at name nominal pref stamp kept hidden parts")


class Seq:
    """The bundle that a record travels in; n is None until its author has cut that."""
    n = None


class Group:
    """The records of one operation: they travel in one bundle, with the vector of that moment."""

    def __init__(self, op, v):
        self.op, self.v, self.seq, self.recs = op, v, Seq(), []

    def inodes(self):
        """The inodes it concerns: it waits for each, and while it waits, later ones of each wait for it."""
        out = set()
        for r in self.recs:
            out.add({"link": 1, "attr": 0}.get(r.kind) is None and r.key or r.key[1 if r.kind == "link" else 0])
            if r.kind == "inode" and r.val.origin:
                out.add(r.val.origin[0])
        return out


class PosixError(Exception):
    pass


def dot(r):
    return (number(r.dev), r.idx)


INCS = {}                                       # device -> incarnation, where it is not the number of the device


def number(dev):
    """The incarnation that a device of a history has: A is 1."""
    return (INCS.get(dev) or ord(dev) - ord("A") + 1) if dev else 0


def stamp(r):
    return (r.t, r.dev)


def saw(r, s):
    """The author of r had applied s when it wrote r."""
    if r.dev == s.dev:                          # one that waited travels later, yet came first
        return r.idx > s.idx
    return s.seq.n is not None and r.v.get(s.dev, 0) >= s.seq.n


def concurrent(r, s):
    return dot(r) != dot(s) and not saw(r, s) and not saw(s, r)


def covers(big, small):
    return all(big.get(d, 0) >= seq for d, seq in small.items())


def join(*vectors):
    return {d: max(v.get(d, 0) for v in vectors) for d in set().union(*vectors)}


def parents(*places):
    return {p[0] for p in places if p}


def needs(r):
    """The inodes without which a record is skipped."""
    if r.kind == "inode":
        return parents(r.val.birth, r.val.origin)
    if r.kind == "link":
        return {r.key[1]} | parents(r.val.place, r.val.prev)
    return {r.key[0] if r.kind == "attr" else r.key}


def blake(*numbers):
    return hashlib.blake2b(b"".join(n.to_bytes(8, "little") for n in numbers), digest_size=32).digest()


def copy_id(i, v):
    """As hash_copy_id() of base/hash.h."""
    h = blake(*i, *dot(v))
    return (int.from_bytes(h[:8], "little") | 1 << 63, int.from_bytes(h[8:16], "little"))


def suffixed(name, suffix):
    stem, sep, ext = name.rpartition(".")
    if not stem or " " in ext:
        stem, sep, ext = name, "", ""
    return "%s %s%s%s" % (stem, suffix, sep, ext)


def conflict_name(name, st):
    when = time.strftime("%Y-%m-%d %H%M%S", time.gmtime((st[0] >> 16) / 1000))
    return suffixed(name, "(conflict %s %s)" % (st[1], when))


def split(path):
    head, _, tail = path.rpartition("/")
    return head, tail


class Replica:
    def __init__(self, dev, members=()):
        self.dev, self.members = dev, tuple(members)
        self.vec = {}                           # device -> highest bundle applied
        self.log = defaultdict(list)            # device -> bundles
        self.known = {}                         # member -> vector it is known to have applied
        self.open, self.op = [], 0              # groups in no bundle yet
        self.unsealed = set()                   # inodes whose groups wait
        self.firm = False                       # the pins written now
        self.knows_discards = True              # False: skips discard records, as the first release does
        self.writes_discards = True             # the rule is active
        self.discards = defaultdict(list)       # inode -> discard records
        self.looked_at = None                      # by a program, as it was shown then
        self.last_t, self.now, self.ops = 0, 0, 0
        self.inodes = {ROOT: Inode("dir", None, None, None, (0, ""))}
        self.links = defaultdict(dict)          # inode -> name id -> [head records]
        self.content = defaultdict(dict)        # inode -> dot -> head Version
        self.attrs = {}                         # (inode, attribute) -> (stamp, value)
        self.gone_at = {}                       # inode -> vector applied when it was found gone
        self.skipped = []                       # records that need what a checkpoint has dropped
        self.has_base = False                   # it starts from a checkpoint
        self.made = {}                          # inode -> wall time of its creation
        self.orphans = set()                    # files whose first name was skipped
        self.cache = None

    # ---- records -------------------------------------------------------------------------------

    def emit(self, kind, key, val):
        if not self.open or self.open[-1].op != self.op:
            self.open.append(Group(self.op, dict(self.vec)))
        g = self.open[-1]
        self.last_t = self.next_t()
        self.ops += 1
        r = Rec(self.dev, g.seq, self.ops, self.last_t, g.v, kind, key, val, self.now)
        g.recs.append(r)
        self.apply(r)
        return r

    def next_t(self):
        return max(self.last_t + 1, self.now << 16)

    def begin(self):
        """An operation begins: what it writes is one group."""
        self.op += 1

    def hold(self, path):
        """What comes later about the file at path waits, as behind content that is not sealed."""
        s = self.find(path)
        if s.type != "file":
            raise PosixError("EISDIR")
        self.cut()
        self.unsealed.add(s.ino)

    def release(self):
        self.unsealed.clear()

    def cut(self):
        """Close bundles of what need not wait: runs of groups that had seen the same."""
        held, keep, runs = set(self.unsealed), [], []
        for g in self.open:
            inodes = g.inodes()
            if inodes & held:
                held |= inodes
                keep.append(g)
            elif runs and runs[-1][0].v == g.v:
                runs[-1].append(g)
            else:
                runs.append([g])
        self.open = keep
        for run in runs:
            seq = self.vec.get(self.dev, 0) + 1
            for g in run:
                g.seq.n = seq
            b = Bundle(self.dev, seq, run[0].v, tuple(r for g in run for r in g.recs))
            self.log[self.dev].append(b)
            self.vec[self.dev] = seq

    def acked(self):
        """What this device acknowledges: all that it is still to publish has seen it."""
        if not self.open:
            return dict(self.vec)
        return {d: min(s, self.vec.get(d, 0)) for d, s in self.open[0].v.items()}

    def receive(self, b):
        """Apply another device's bundle; False if its causes are not all here yet."""
        if b.seq <= self.vec.get(b.dev, 0):
            return True
        if b.seq != self.vec.get(b.dev, 0) + 1 or any(self.vec.get(d, 0) < s for d, s in b.v.items()):
            return False
        for r in b.recs:
            self.apply(r)
            self.last_t = max(self.last_t, r.t)
        self.log[b.dev].append(b)
        self.vec[b.dev] = b.seq                 # no acknowledgement: its author may hold back what had seen less
        return True

    def is_by_creator(self, r):
        """Whether a link record is about a file that its author has created."""
        i = r.key[1]
        ino = self.inodes.get(i)
        return ino is not None and ino.type != "dir" and not ino.origin and dot(r)[0] == i[0]

    def is_first_name(self, r):
        n, i = r.key
        return self.is_by_creator(r) and n[0] == self.inodes[i].born[0] and r.wall == self.made[i]

    def redirect(self, r):
        """The record to apply: a file that goes into a dropped directory goes into the root."""
        if r.kind != "link" or not self.has_base:
            return r
        ino, place, prev = self.inodes.get(r.key[1]), r.val.place, r.val.prev
        if not ino or ino.type == "dir" or not place or place[0] in self.inodes:
            return r
        if self.is_first_name(r) or (r.key[1] in self.orphans and self.is_by_creator(r)):
            return r
        if prev and prev[0] not in self.inodes:
            if not ino.origin:
                return r
            prev = (ROOT, prev[1])
        return r._replace(val=r.val._replace(place=(ROOT, place[1]), prev=prev))

    def apply(self, r):
        self.cache = None
        r = self.redirect(r)
        if not needs(r) <= self.inodes.keys():
            if r.kind == "link" and self.is_first_name(r):
                self.orphans.add(r.key[1])
            if r.kind not in ("attr", "discard"):   # those are ignored without notice
                self.skipped.append(r)
        elif r.kind == "inode":
            self.apply_inode(r)
        elif r.kind == "link":
            n, i = r.key
            if self.is_by_creator(r):
                self.orphans.discard(i)
            self.gone_at.pop(i, None)
            self.links[i][n] = [h for h in self.links[i].get(n, []) if not saw(r, h)] + [r]
        elif r.kind == "content":
            self.gone_at.pop(r.key, None)
            for d in r.val.bases:
                self.content[r.key].pop(d, None)
            if r.val.content is not DROPPED:
                self.content[r.key][dot(r)] = Version(*r[:5], r.val.content)
        elif r.kind == "discard":
            if self.knows_discards:
                self.discards[r.key].append(r)
        else:
            self.apply_attr(r.key, stamp(r), r.val)

    def apply_attr(self, key, st, val):
        if key not in self.attrs or self.attrs[key][0] < st:
            self.attrs[key] = (st, val)

    def apply_inode(self, r):
        i, ino = r.key, r.val
        if ino.origin:                          # a promoted copy: the version leaves its first inode
            first, v, attrs = ino.origin
            self.gone_at.pop(first, None)
            self.content[first].pop(dot(v), None)
            for name, st, val in attrs:
                self.apply_attr((i, name), st, val)
            if i not in self.inodes:
                self.content[i][dot(v)] = v
        self.inodes.setdefault(i, ino)
        self.made.setdefault(i, r.wall)

    # ---- view ----------------------------------------------------------------------------------

    def heads(self, i):
        """Visible versions of i, primary first: of concurrent equal ones only the latest."""
        out, hidden = [], defaultdict(list)
        for v in sorted(self.content.get(i, {}).values(), key=stamp, reverse=True):
            twin = next((a for a in out if a.content == v.content and concurrent(a, v)), None)
            if twin:
                hidden[dot(twin)].append(dot(v))
            else:
                out.append(v)
        return out, hidden

    def last_removals(self, i):
        rems = self.removed(i)
        return [r for r in rems if not any(saw(x, r) for x in rems)]

    def overruled_removal(self, i, versions):
        """The latest removal that is concurrent with one of the versions or with a firm pin."""
        hits = [r for r in self.last_removals(i) if any(concurrent(r, v) for v in versions) or self.firm_beside(r)]
        return max(hits, key=stamp, default=None)

    def kept_removal(self, i):
        """For an inode without a name: the removal at whose place it is kept, or None if it is gone.

        Discarded versions decide only whether the file is kept, never where."""
        versions = list(self.content.get(i, {}).values())
        wanted = [v for v in versions if not any(saw(r, v) for r in self.discards.get(i, ()))]
        return self.overruled_removal(i, wanted) and self.overruled_removal(i, versions)

    def disputed(self):
        """The files that are gone here but kept without discard records, each with the removal that says where."""
        gone = [i for i, ino in sorted(self.inodes.items()) if ino.type == "file" and not self.stays(i)]
        found = [(i, self.overruled_removal(i, self.content.get(i, {}).values())) for i in gone]
        return [(i, r) for i, r in found if r]

    def firm_beside(self, r):
        """Whether a name was removed here, and there what it stood beside: each counted on the other."""
        n, i = r.key
        return any(h.val.place and not h.val.prev for h in self.links[i][n])

    def place_of(self, i, n):
        """Head that places name n of inode i, or None: the latest, but a pinned one only if no other is beside it."""
        hs = self.links[i].get(n, [])
        best = max((h for h in hs if h.val.place), key=lambda h: (not h.val.pinned, stamp(h)), default=None)
        return None if best and best.val.pinned and any(not h.val.place for h in hs) else best

    def directories(self):
        """Effective place of each directory, which have a place head, and whose moves were skipped."""
        cands, at, own = {}, {}, set()
        for d, ino in self.inodes.items():
            if ino.type != "dir" or d == ROOT:
                continue
            hs = [h for heads in self.links[d].values() for h in heads]
            if not hs:
                continue
            placed = [h for h in hs if h.val.place]
            best = max(placed or hs, key=stamp)
            if placed:
                own.add(d)
            at[d] = stamp(best)
            cands[d] = [p for p in (best.val.place, best.val.prev) if p] + [ino.birth]
        level = dict.fromkeys(cands, 0)
        skipped = set()
        while True:
            cycles = find_cycles({d: cands[d][level[d]][0] for d in cands})
            if not cycles:
                break
            for c in cycles:
                w = max((d for d in c if level[d] + 1 < len(cands[d])), key=lambda d: at[d])
                level[w] += 1
                skipped.add(w)
        return {d: cands[d][level[d]] for d in cands}, own, skipped

    def build(self):
        if self.cache:
            return self.cache
        eff, own, skipped = self.directories()
        kids = defaultdict(list)                # parent inode -> [(name, n, inode, stamp, kept)]
        anchors = {}                            # inode -> its oldest shown name
        live = {ROOT}

        def alive(d):
            while d not in live:
                live.add(d)
                d = eff[d][0]
        for d in own:
            alive(d)
        for i, ino in self.inodes.items():
            if ino.type == "dir":
                continue
            found = [(self.place_of(i, n), n) for n in self.links[i]]
            found = [(h.val.place, n, stamp(h), False) for h, n in found if h]
            if not found:
                r = self.kept_removal(i)
                if r:
                    st = stamp(self.heads(i)[0][0]) if ino.type == "file" else ino.born
                    found = [(r.val.prev, r.key[0], st, True)]
            for (parent, name), n, st, kept in found:
                kids[parent].append((name, n, i, st, kept))
                alive(parent)
            if found:
                anchors[i] = min(f[1] for f in found)
        dirs = defaultdict(list)
        for d, (parent, name) in eff.items():
            if d in live:
                dirs[parent].append((name, d))
        paths = {"": Shown("root", "dir", ROOT, None, None, None, "", "", None, None, False, (), (ROOT,))}
        todo = [("", (ROOT,))]
        while todo:
            path, parts = todo.pop()
            for name, s in self.build_dir(parts, dirs, kids, anchors).items():
                paths[path + "/" + name] = s
                if s.kind == "dir":
                    todo.append((path + "/" + name, s.parts))
        self.cache = (paths, eff, own, skipped)
        return self.cache

    def build_dir(self, parts, dirs, kids, anchors):
        """Entries of one shown directory, whose constituents are parts (canonical first)."""
        here, out, losers = parts[0], {}, []
        groups, files = defaultdict(list), defaultdict(list)
        for p in parts:
            for name, d in dirs[p]:
                groups[name].append(d)
            for k in kids[p]:
                files[k[0]].append(k)
        for name, ds in groups.items():
            ds = tuple(sorted(ds, key=lambda d: self.inodes[d].born))
            out[name] = Shown("dir", "dir", ds[0], None, None, here, name, name, name, None, False, (), ds)
        for name, ks in files.items():
            ks.sort(key=lambda k: k[3], reverse=True)
            ks.sort(key=lambda k: k[1])         # oldest name id first; within one, latest stamp first
            shown = []
            for k in ks:
                twin = next((s for s in shown if self.same(s[0][2], k[2])), None)
                if twin:
                    twin[1].append((k[1], k[2]))
                else:
                    shown.append((k, []))
            for (_, n, i, st, kept), hidden in shown:
                s = Shown("link", self.inodes[i].type, i, n, None, here, name, name, name, st, kept, tuple(hidden), ())
                if name in out:
                    losers.append(s._replace(pref=conflict_name(name, st)))
                else:
                    out[name] = s
            for k in ks:
                if anchors[k[2]] == k[1]:
                    for v in self.heads(k[2])[0][1:]:
                        losers.append(Shown("copy", "file", k[2], k[1], v, here, name, name,
                                            conflict_name(name, stamp(v)), stamp(v), False, (), ()))
        for s in sorted(losers, key=lambda s: (s.stamp, self.ident(s))):
            name, size = s.pref, 4
            while name in out:
                name = suffixed(s.pref, blake(*self.ident(s)).hex()[:size])
                size += 1
            out[name] = s._replace(name=name)
        return out

    def same(self, a, b):
        """Two non-directories at one place that need not both be shown."""
        if a == b:
            return True
        if self.inodes[a].type != self.inodes[b].type:
            return False
        if self.inodes[a].type == "symlink":
            return self.inodes[a].target == self.inodes[b].target
        va, vb = self.heads(a)[0][0], self.heads(b)[0][0]
        return va.content == vb.content and concurrent(va, vb)

    @staticmethod
    def ident(s):
        return copy_id(s.ino, s.version) if s.kind == "copy" else s.ino

    def view(self):
        """path -> (type, content or target, mode, xattrs, inode id)"""
        out = {}
        for path, s in self.build()[0].items():
            if not path:
                continue
            data = None
            if s.type == "symlink":
                data = self.inodes[s.ino].target
            elif s.type == "file":
                data = (s.version or self.heads(s.ino)[0][0]).content
            attrs = {k[1]: v[1] for k, v in self.attrs.items() if k[0] == s.ino}
            mode = attrs.pop("mode", {"dir": 0o755, "symlink": 0o777}.get(s.type, 0o644))
            xattrs = tuple(sorted((k, v) for k, v in attrs.items() if v is not None))
            out[path] = (s.type, data, mode, xattrs, self.ident(s))
        return out

    def conflicts(self):
        """What a user is told about, each path once, sorted; the same on every replica that holds the same records."""
        paths, eff, own, skipped = self.build()
        out = []
        for path, s in paths.items():
            if s.kind == "copy":
                out.append(("content", path))
            elif s.kind == "link" and s.name != s.nominal:
                out.append(("name", path))
            elif s.kind == "link" and s.kept and any(h.val.pinned for h in self.links[s.ino][s.n]):
                out.append(("copy", path))
            elif s.kind == "link" and s.kept:
                # If hidden, somebody put the same bytes there; what stands beside it is listed, and once is enough.
                if not s.hidden and not any(self.beside(o, s) for o in paths.values()):
                    out.append(("kept: edited while deleted", path))
            elif s.kind == "link":
                asked = [h.val.place for h in self.links[s.ino][s.n] if h.val.place and not h.val.pinned]
                h = self.place_of(s.ino, s.n)
                if len(set(asked)) > 1:
                    out.append(("renamed twice", path))
                elif h and h.val.pinned:  # a kept file is pinned at its own name
                    out.append(("copy" if "(conflict " in s.name else "kept: edited while deleted", path))
                elif h and self.renamed_while_edited(s, h):
                    out.append(("renamed while edited", path))
            elif s.kind == "dir":
                if set(s.parts) & skipped:
                    out.append(("move skipped", path))
                elif set(s.parts) - own:
                    out.append(("kept: has survivors", path))
                elif any(self.is_emptied(d, n) for d in s.parts for n in self.links[d]):
                    out.append(("emptied", path))
                elif any(len({h.val.place for h in hs if h.val.place}) > 1
                         for d in s.parts for hs in self.links[d].values()):
                    out.append(("renamed twice", path))
                elif self.is_joined(s.parts):
                    out.append(("joined", path))
        return sorted(out)

    def placement(self, d):
        """Return the head that places directory d, or None."""
        return next((self.place_of(d, n) for n in self.links[d]), None)

    def had_entries(self, d, rename):
        """Return whether directory d has an entry that was not created with knowledge of a rename."""
        eff = self.build()[1]
        live = {part for s in self.shown() if s.kind == "dir" for part in s.parts}
        for i, ino in self.inodes.items():
            if ino.type == "dir":
                names = list(self.links[i]) if i in live and i in eff and eff[i][0] == d else []
            elif any(self.place_of(i, n) for n in self.links[i]):
                names = [n for n in self.links[i] if (h := self.place_of(i, n)) and h.val.place[0] == d]
            else:
                removal = self.kept_removal(i)
                names = [removal.key[0]] if removal and removal.val.prev[0] == d else []
            for n in names:
                head = self.place_of(i, n)
                if n[0] < rename.t or not head or not saw(head, rename):
                    return True
        return False

    def is_joined(self, parts):
        """Return whether a rename has merged two of these directories, both of which had entries."""
        heads = {d: h for d in parts if (h := self.placement(d))}
        return any(concurrent(rename, heads[other]) and self.had_entries(d, rename) and self.had_entries(other, rename)
                   for d, rename in heads.items() if rename.val.prev not in (None, rename.val.place)
                   for other in heads)

    def is_emptied(self, d, n):
        """Whether directory d was moved away from a place where another device removed it."""
        move = self.place_of(d, n)
        return move and any(not h.val.place and h.val.prev and h.val.prev != move.val.place for h in self.links[d][n])

    def renamed_while_edited(self, s, h):
        """An edit of s, which h moved within its directory, was meant for a name at which another was put unseen."""
        o = next((o for o in self.shown() if (o.at, o.name) == h.val.prev), None)
        p = o and o.ino != s.ino and o.kind == "link" and not o.kept and self.place_of(o.ino, o.n)
        return p and any(concurrent(h, v) and concurrent(p, v) for v in self.content.get(s.ino, {}).values())

    @staticmethod
    def beside(o, s):
        """Whether o stands beside file s for its sake: a copy of it, or what wanted its name."""
        if o.kind == "copy":
            return o.ino == s.ino
        return o.kind == "link" and o.name != o.nominal and (o.at, o.nominal) == (s.at, s.name)

    # ---- local operations ----------------------------------------------------------------------

    def find(self, path):
        if path not in self.build()[0]:
            raise PosixError("ENOENT")
        return self.build()[0][path]

    def parent(self, path):
        """(canonical inode of the shown parent, last name) of a path that need not exist."""
        head, name = split(path)
        s = self.find(head)
        if s.type != "dir":
            raise PosixError("ENOTDIR")
        return s.ino, name

    def free(self, path):
        if path in self.build()[0]:
            raise PosixError("EEXIST")
        return self.parent(path)

    def new_ids(self):
        i = (number(self.dev), self.ops + 1)
        return i, (self.next_t(), self.dev, 0)

    def put(self, n, i, place, prev=None, pinned=False):
        self.emit("link", (n, i), Link(place, place if pinned and not self.firm else prev, pinned))

    def promote(self, s, place, pinned, n=None, but=()):
        """Make a derived copy an inode of its own, at place, or None: removed."""
        self.keep(s, but)
        self.drop(s)
        i, v = self.ident(s), s.version
        attrs = tuple((k[1], *val) for k, val in self.attrs.items() if k[0] == s.ino)
        self.emit("inode", i, Inode("file", None, None, (s.ino, v, attrs), stamp(v)))
        own, was = (v.t, v.dev, i[1]), (s.at, s.name)
        if n or not place:                      # others may pin it where it was
            self.put(own, i, None, was)
        if place:
            self.put(n or own, i, place, was if not n and place != was else None, pinned)
        return i, n or own

    def drop(self, s, *dots):
        """Drop versions dots of a copy's file, and the equal ones hidden behind the copy."""
        dots += tuple(self.heads(s.ino)[1].get(dot(s.version), []))
        if dots:
            self.emit("content", s.ino, Content(dots, DROPPED))

    def pin(self, s, but=(), pinned=True):
        """Write down the place at which s is shown; returns (inode, name id). but: copies to leave alone."""
        if s.kind == "copy":
            return self.promote(s, (s.at, s.name), pinned, None, but)
        lost = s.name != s.nominal
        copies = self.copies(s.ino, s.n, but) if lost else []
        self.remove_hidden(s.hidden if lost else (), but)
        self.put(s.n, s.ino, (s.at, s.name), None, pinned and lost)
        for o in copies:                        # they were shown beside the nominal name
            self.promote(o, (o.at, o.name), True)
        return s.ino, s.n

    def own_name(self, s):
        """Before content or links of s change: a copy becomes an inode, a kept file gets its name back."""
        if s.kind == "copy" or s.kept:
            return self.pin(s)
        return s.ino, s.n

    def confirm_names(self, i):
        """Before a write, pin each name that has won over a removal, so that the removal cannot win later."""
        for s in sorted((o for o in self.shown() if o.kind == "link" and o.ino == i), key=lambda o: o.n):
            if s.kept or all(h.val.place for h in self.links[i][s.n]):
                continue
            if s.name == s.nominal:
                self.put(s.n, i, self.place_of(i, s.n).val.place, pinned=True)
            else:
                self.pin(s)

    def keep(self, s, but=()):
        """Before a copy or loser s goes: a file that only an unseen edit keeps gets its name back, or loses it if
        hidden."""
        if s.kind != "copy":
            o = next((o for o in self.shown() if o.kept and o.name == o.nominal and self.beside(s, o)), None)
            if o and self.ident(o) not in [self.ident(x) for x in but if x]:
                self.pin(o, (s, *but))
        elif not self.place_of(s.ino, s.n) and self.kept_removal(s.ino):
            o = next((o for o in self.shown() if o.kind == "link" and o.ino == s.ino), None)
            if o:
                self.pin(o, (s, *but))
            else:
                self.remove_hidden([(s.n, s.ino)], (s, *but))

    def copies(self, i, n=None, but=()):
        """The shown copies of i (only those beside name n, when given), except but."""
        skip = [self.ident(o) for o in but if o]
        return [o for o in self.shown() if o.kind == "copy" and o.ino == i and n in (None, o.n)
                and self.ident(o) not in skip]

    def pin_copies(self, i, n=None, but=()):
        for o in self.copies(i, n, but):
            self.pin(o, but)

    def shown(self):
        return list(self.build()[0].values())

    def remove_hidden(self, pairs, but=()):
        for n, i in pairs:
            copies = self.copies(i, n, but)
            self.put(n, i, None, self.place_or_prev(n, i))
            self.discard(i)
            for o in copies:
                self.promote(o, (o.at, o.name), True)

    def discard(self, i):
        """After a name of i was removed: if it was the last one, the user has given up the versions seen so far."""
        if self.writes_discards and self.inodes[i].type == "file" and not self.placed(i):
            self.emit("discard", i, None)

    def remove_disputed(self):
        """Remove the disputed files again, so that a member that skips discard records agrees."""
        for i, r in self.disputed():
            self.put(r.key[0], i, None, r.val.prev)

    def place_or_prev(self, n, i):
        h = self.place_of(i, n)
        return h.val.place if h else max((h for h in self.links[i][n] if not h.val.place), key=stamp).val.prev

    def leave(self, path, s, t=None):
        """Before s leaves its path: whatever would change its shown place is pinned, but not t."""
        paths, eff, own, skipped = self.build()
        for o in list(paths.values()):
            if o.at != s.at or any(x and (x.n, self.ident(x)) == (o.n, self.ident(o)) for x in (s, t)):
                continue
            lost = o.kind == "link" and o.name != o.nominal and o.nominal == s.name
            if lost or (o.pref == s.name and o.name != o.pref):
                self.pin(o, (s, t))
        up, dead = split(path)[0], []
        while up:
            dead += [d for d in paths[up].parts if d not in own]
            up = split(up)[0]
        if dead:
            self.pin_skipped()
        for d in dead:
            self.put_dir(d, eff[d], eff[d])

    def free_place(self, path, s, other):
        """Nothing is left that hangs on s standing where it does, under its name id."""
        self.leave(path, s, other)
        self.keep(s, (other,))
        if s.kind == "link":
            self.pin_copies(s.ino, None, (other,))
            self.remove_hidden(s.hidden, (other,))

    def put_dir(self, d, place, prev):
        self.put(next(iter(self.links[d])), d, place, prev)

    def pin_skipped(self):
        _, eff, own, skipped = self.build()
        for d in sorted(skipped):               # a dead one stays dead
            self.put_dir(d, eff[d] if d in own else None, eff[d])

    def make(self, path, typ, target=None):
        place = self.free(path)
        i, n = self.new_ids()
        self.emit("inode", i, Inode(typ, target, place if typ == "dir" else None, None, n[:2]))
        self.put(n, i, place)
        return i

    def create(self, path, content):
        self.emit("content", self.make(path, "file"), Content((), content))

    def mkdir(self, path):
        self.make(path, "dir")

    def symlink(self, path, target):
        self.make(path, "symlink", target)

    def write(self, path, content):
        s = self.find(path)
        if s.type != "file":
            raise PosixError("EISDIR")
        hidden = self.hidden_by(s)
        i, _ = self.own_name(s)
        self.confirm_names(i)
        self.remove_hidden(hidden)
        heads, twins = self.heads(i)
        head = dot(heads[0])
        self.emit("content", i, Content((head, *twins[head]), content))

    def look_at(self, path):
        self.looked_at = self.find(path)

    def write_on(self, content):
        """Write to what was opened; a conflict copy may have ended since, and becomes a file all the same."""
        s, i = self.looked_at, self.ident(self.looked_at)
        path = next((p for p, o in self.build()[0].items() if self.ident(o) == i), None)
        if path:
            return self.write(path, content)
        if s.kind != "copy" or i in self.inodes or not self.stays(s.ino):
            raise PosixError("ESTALE")
        heads = [self.place_of(s.ino, n) for n in sorted(self.links[s.ino])]
        at = next((h.val.place for h in heads if h), None) or self.kept_removal(s.ino).val.prev
        self.promote(s, (next(o.ino for o in self.shown() if at[0] in o.parts), s.name), True)
        self.emit("content", i, Content((dot(s.version),), content))

    def hidden_by(self, s):
        """Names hidden behind any name of s, and hidden names of s itself."""
        return sorted((n, i) for o in self.shown() for n, i in o.hidden if s.kind == "link" and s.ino in (o.ino, i))

    def safe_save(self, path, content):
        if self.find(path).type == "dir":
            raise PosixError("EISDIR")
        tmp = split(path)[0] + "/.tmp"
        self.create(tmp, content)
        self.rename(tmp, path)

    def aside_save(self, path, content):
        """As editors do that keep the old file until the new one is written."""
        if self.find(path).type != "file":
            raise PosixError("EISDIR")
        self.rename(path, path + "~")
        self.create(path, content)
        self.unlink(path + "~")

    def unlink(self, path):
        s = self.find(path)
        if s.type == "dir":
            raise PosixError("EISDIR")
        heir, n = self.heir(s), s.n
        if not heir:
            self.firm = True
            self.leave(path, s)
            self.remove(s)
            self.firm = False
            return
        was = (heir.at, heir.name)              # as if the heir had been renamed over s there
        self.free_place(split(path)[0] + "/" + heir.name, heir, s)
        self.leave(path, s, heir)
        self.remove(s, (heir,), was)
        self.put(n, heir.ino, was)
        self.put(heir.n, heir.ino, None, was)

    def heir(self, s):
        """The file that stands where s stood until this device moved it out of the way, to save another there."""
        h = s.kind == "link" and not s.kept and self.place_of(s.ino, s.n)
        if not h or h.dev != self.dev or not h.val.prev or self.next_t() - h.t > SAVING:
            return None
        o = next((o for o in self.shown() if (o.at, o.name) == h.val.prev), None)
        if not o or o.kind != "link" or o.kept or o.name != o.nominal or o.type != s.type or o.ino == s.ino:
            return None
        mine = self.place_of(o.ino, o.n)
        if mine.dev != self.dev or o.n == s.n or self.place_of(o.ino, s.n):
            return None
        return o if self.is_backup(s, h, mine) else None

    def is_backup(self, s, moved, successor):
        """Tell a file that was moved aside from a temporary file that was moved into place."""
        def look(name):
            is_auxiliary = name.endswith(("~", ".tmp", ".temp", ".part", ".new", ".bak", ".old", ".orig"))
            return 2 if is_auxiliary else int(name.startswith("."))

        born, author = self.inodes[s.ino].born
        before, now = look(moved.val.prev[1]), look(moved.val.place[1])
        if author != self.dev:
            return True
        if before != now:
            return now > before
        return bool(successor.val.prev) or (moved.t >> 16) - (born >> 16) >= (self.next_t() >> 16) - (moved.t >> 16)

    def remove(self, s, but=(), prev=None):
        """Take away one shown non-directory, but being about to move over it."""
        if s.kind == "copy":
            return self.promote(s, None, False, None, but)
        self.keep(s, but)
        self.pin_copies(s.ino, s.n, but)
        self.remove_hidden(s.hidden, but)
        self.put(s.n, s.ino, None, prev or (s.at, s.name))
        self.discard(s.ino)

    def link(self, src, dst):
        s = self.find(src)
        if s.type == "dir":
            raise PosixError("EPERM")
        place = self.free(dst)
        i, _ = self.own_name(s)
        self.put(self.new_ids()[1], i, place)

    def chmod(self, path, mode):
        self.set_attr(path, "mode", mode)

    def setxattr(self, path, key, value):
        self.set_attr(path, "user." + key, value)

    def set_attr(self, path, key, value):
        s = self.find(path)
        i = self.pin(s)[0] if s.kind == "copy" else s.ino
        self.pin_copies(i)                      # a derived copy has the attributes of its file
        self.emit("attr", (i, key), value)

    def rmdir(self, path):
        s = self.find(path)
        if s.type != "dir":
            raise PosixError("ENOTDIR")
        if not path or any(p.startswith(path + "/") for p in self.build()[0]):
            raise PosixError("ENOTEMPTY")
        self.pin_skipped()
        self.leave(path, s)
        self.remove_dir(s)

    def remove_dir(self, s):
        eff = self.build()[1]
        for d in s.parts:
            self.put_dir(d, None, eff[d])

    def rename(self, src, dst):
        s, place = self.find(src), self.parent(dst)
        t = self.build()[0].get(dst)
        if src == dst or (t and t.type != "dir" and s.type != "dir" and self.ident(s) == self.ident(t)):
            return
        if not src or dst.startswith(src + "/"):
            raise PosixError("EINVAL")
        if t and (s.type == "dir") != (t.type == "dir"):
            raise PosixError("EISDIR")
        if s.type == "dir":
            return self.rename_dir(src, s, dst, t, place)
        self.free_place(src, s, t)
        n = t.n if t and t.kind == "link" else None
        if n and n != s.n and self.place_of(self.ident(s), n):
            n = None                            # one inode has one place per name id
        if t:
            self.leave(dst, t, s)
            self.remove(t, (s,))
        if s.kind == "copy":
            self.promote(s, place, False, n)
            return
        if n and n != s.n:
            self.put(s.n, s.ino, None, (s.at, s.name))
            self.put(n, s.ino, place)
        else:
            self.put(s.n, s.ino, place, self.before(s, place))

    @staticmethod
    def before(s, place):
        """The previous place of a file goes with its new one if both are in one directory."""
        return (s.at, s.name) if place[0] == s.at else None

    def exchange(self, a, b):
        """RENAME_EXCHANGE: both must exist; each takes the other's place."""
        s, t = self.find(a), self.find(b)
        if self.ident(s) == self.ident(t):
            return
        if not a or not b or a.startswith(b + "/") or b.startswith(a + "/"):
            raise PosixError("EINVAL")
        if "dir" in (s.type, t.type):
            self.pin_skipped()
        for path, x, other in ((a, s, t), (b, t, s)):
            self.free_place(path, x, other)
        for x, place in ((s, (t.at, t.name)), (t, (s.at, s.name))):
            if x.kind == "copy":
                self.promote(x, place, False)
            elif x.kind == "link":
                self.put(x.n, x.ino, place, self.before(x, place))
            else:
                eff = self.build()[1]
                for d in x.parts:
                    self.put_dir(d, place, eff[d])

    def rename_dir(self, src, s, dst, t, place):
        if t and any(p.startswith(dst + "/") for p in self.build()[0]):
            raise PosixError("ENOTEMPTY")
        self.pin_skipped()
        self.leave(src, s)
        if t:
            self.remove_dir(t)
        eff = self.build()[1]
        for d in s.parts:
            self.put_dir(d, place, eff[d])

    def resolve(self, path, keep):
        """End the conflict of the file at path. keep: path of the version wanted, or "all"."""
        s = self.find(path)
        group = sorted(p for p, o in self.build()[0].items()
                       if o.at == s.at and o.nominal == s.nominal and o.type == "file")
        if keep == "all":
            for p in group:
                self.settle(p)
            return
        if keep != path:
            self.rename(keep, path)
        for p in group:
            if p not in (keep, path) and p in self.build()[0]:
                self.unlink(p)
        self.settle(path)

    def settle(self, path):
        """Write down what is shown there as its author's wish, if the registers say more than that."""
        s = self.find(path)
        asked = [h.val for h in self.links[s.ino][s.n] if h.val.place] if s.kind == "link" else []
        h = self.place_of(s.ino, s.n) if asked else None
        if (s.kind == "copy" or s.name != s.nominal or s.kept or h and (h.val.pinned or self.renamed_while_edited(s, h))
                or len({x.place for x in asked if not x.pinned}) > 1):
            self.pin(s, (), False)

    # ---- exchange, restart, garbage ------------------------------------------------------------

    def pull(self, other, limit=None):
        """Take up to limit bundles that other has and we lack."""
        self.cut()
        other.cut()
        moved, progress = 0, True
        while progress and moved != limit:
            progress = False
            for d in sorted(other.log):
                have = self.vec.get(d, 0)
                if have < len(other.log[d]) and moved != limit and self.receive(other.log[d][have]):
                    moved += 1
                    progress = True
                    self.note_gone()
        if all(self.vec.get(d, 0) >= s for d, s in other.vec.items()):
            for m, v in [(other.dev, other.acked()), *other.known.items()]:
                mine = self.known.setdefault(m, {})
                for d, q in v.items():
                    mine[d] = max(mine.get(d, 0), q)
        return moved

    def dump(self):
        self.cut()
        self.cache = None
        return pickle.dumps(self)

    def covered(self, vec):
        """Every member has applied vec."""
        known = {**self.known, self.dev: self.acked()}
        return all(all(known.get(m, {}).get(d, 0) >= s for d, s in vec.items()) for m in self.members)

    def named(self):
        """Directories that a record held names as place, previous place or birth place."""
        links = [h.val for names in self.links.values() for hs in names.values() for h in hs]
        places = [p for val in links for p in (val.place, val.prev)] + [ino.birth for ino in self.inodes.values()]
        return {ROOT} | {p[0] for p in places if p}

    def note_gone(self):
        """Remember since when there is something to forget of each inode: all of it, as it has no name, and no unseen
        edit or record that needs it; or, of a file that stays, removals that no longer say where."""
        if not self.members:
            return
        named, held = self.named(), set().union(*(g.inodes() for g in self.open))
        for i, ino in self.inodes.items():
            used = i in named or self.placed(i) if ino.type == "dir" else self.stays(i) and not self.idle(i)
            if i in held or used:
                self.gone_at.pop(i, None)
            else:
                self.gone_at.setdefault(i, dict(self.vec))

    def removed(self, i):
        return [h for hs in self.links[i].values() for h in hs if not h.val.place]

    def placed(self, i):
        return any(self.place_of(i, n) for n in self.links[i])

    def stays(self, i):
        return self.placed(i) or self.inodes[i].type != "dir" and self.kept_removal(i)

    def idle(self, i):
        """Removals that have no part in where a file stands: all if it has a name, else those that another one saw."""
        rems = self.removed(i)
        return rems if self.placed(i) else [r for r in rems if any(saw(x, r) for x in rems)]

    def collect(self):
        """Forget what no future bundle can concern."""
        self.cut()
        ready = True
        while ready:
            self.note_gone()
            ready = [i for i, v in self.gone_at.items() if self.covered(v)]
            for i in ready:
                if self.stays(i):
                    self.tidy(i)
                else:
                    self.forget(i)
        self.cache = None

    def tidy(self, i):
        """Of a file that stays: the heads that say "removed" and do not say where it stands."""
        self.gone_at.pop(i)
        self.drop_heads(i, self.idle(i))

    def link_heads(self, i):
        return [h for hs in self.links[i].values() for h in hs]

    def drop_heads(self, i, idle):
        for n, hs in list(self.links[i].items()):
            left = [h for h in hs if h not in idle]
            if len(left) < len(hs) and all(h.val.pinned for h in left):
                left = []                       # nor do the pins that they overruled
            self.links[i][n] = left
            if not self.links[i][n]:
                del self.links[i][n]

    def forget(self, i):
        self.gone_at.pop(i, None)
        self.inodes.pop(i, None)
        self.links.pop(i, None)
        self.content.pop(i, None)
        self.discards.pop(i, None)
        for k in [k for k in self.attrs if k[0] == i]:
            del self.attrs[k]


# ---- checkpoints ---------------------------------------------------------------------------------

class Tombstones:
    """The tombstones that a replica has at a checkpoint's vector "seen", less those that later records concern."""

    def __init__(self, r):
        shown = {d for s in r.shown() for d in s.parts}
        self.dead = {i for i, ino in r.inodes.items() if (i not in shown if ino.type == "dir" else not r.stays(i))}
        self.heads = {i: r.link_heads(i) for i in r.inodes}
        self.idle = {dot(h) for i, ino in r.inodes.items() if ino.type != "dir" for h in r.idle(i)}
        for hs in (hs for names in r.links.values() for hs in names.values()):
            if any(dot(h) in self.idle for h in hs) and all(dot(h) in self.idle or h.val.pinned for h in hs):
                self.idle |= {dot(h) for h in hs}

    def note(self, r, rec):
        """Replica r has applied a record."""
        if rec.kind == "inode":
            self.dead -= needs(rec) | {rec.key}
        elif rec.kind == "link":
            self.dead -= needs(rec)
            self.idle -= {dot(h) for h in self.heads.get(rec.key[1], ()) if not saw(rec, h)}
        elif rec.kind == "content" and rec.key in self.dead:
            if r.stays(rec.key) or not all(saw(rec, h) for h in self.heads[rec.key]):
                self.dead.remove(rec.key)

    def drop(self, r):
        """Drop the files, then the idle heads, and then the directories that nothing else needs or has needed."""
        for i, ino in list(r.inodes.items()):
            if ino.type != "dir" and i in self.dead:
                r.forget(i)
            elif ino.type != "dir":
                r.drop_heads(i, [h for h in r.idle(i) if dot(h) in self.idle])
        needed = {None}
        while needed:
            needed = set()
            for i in r.inodes.keys() - self.dead:
                heads = r.link_heads(i) + [h for h in self.heads.get(i, ()) if dot(h) not in self.idle]
                needed |= parents(r.inodes[i].birth, *(p for h in heads for p in h.val[:2])) & self.dead
            self.dead -= needed
        for d in self.dead:
            r.forget(d)
        r.cache = None


def checkpoint(base, up_to_seen, up_to_cut):
    """Return the replica that a checkpoint holds.  It follows the checkpoint base by two lists of bundles."""
    r = copy.deepcopy(base)
    for b in up_to_seen:
        r.receive(b)
    tombstones = Tombstones(r)
    for b in up_to_cut:
        for rec in b.recs:
            rec = r.redirect(rec)
            fits = needs(rec) <= r.inodes.keys()
            r.apply(rec)
            if fits:
                tombstones.note(r, rec)
        r.vec[b.dev] = b.seq
    tombstones.drop(r)
    r.log.clear()
    r.has_base = True
    return r


# ---- members that come and go --------------------------------------------------------------------

# A record of the roster: remove, retire, reject, reader (a lowered role) or accept; about whom; what its author had.
Decision = namedtuple("Decision", "kind subject vec")
LIMITS = ("remove", "retire", "reject", "reader")


def judge(decisions):
    """Those that count, in their order, as (decision, whether it limits its subject)."""
    role, out = {}, []
    for d in decisions:
        now = role.get(d.subject, "writer")
        if now == "none" and d.kind != "accept":  # of one who is no member any more
            continue
        out.append((d, d.kind in LIMITS and (d.kind != "reader" or now == "writer")))
        if d.kind in ("remove", "retire"):
            role[d.subject] = "none"
        elif d.kind == "reader":
            role[d.subject] = "reader"
    return out


def accepted(held, decisions):
    """Device -> how many of its bundles are accepted; those without a limit are not in it.

    held: device -> bundles, in order.  A function of both, whatever came first: of one that is limited that counts
    which the limiting record had seen, or any record that limits or accepts, or one whose own bundles have no limit.
    """
    limit, granted = {}, defaultdict(int)
    for d, limits in judge(decisions):
        for dev, seq in d.vec.items() if limits or d.kind == "accept" else ():
            granted[dev] = max(granted[dev], seq)
        if limits:
            limit[d.subject] = min(limit.get(d.subject, 1 << 60), d.vec.get(d.subject, 0))
    out = {}
    for dev, least in limit.items():
        saw_it = [b.v.get(dev, 0) for d, bs in held.items() if d not in limit for b in bs]
        out[dev] = max([least, granted[dev], *saw_it])
    return out


class Hearer:
    """A member that writes nothing: what it shows of the bundles and decisions that it holds."""

    def __init__(self):
        self.held, self.decisions = defaultdict(list), []

    def view_of(self):
        """A replica that has taken what is accepted, causes first."""
        most, z, progress = accepted(self.held, self.decisions), Replica("Z"), True
        while progress:
            progress = False
            for dev, bs in sorted(self.held.items()):
                have = z.vec.get(dev, 0)
                if have < min(len(bs), most.get(dev, 1 << 60)) and z.receive(bs[have]):
                    progress = True
        return z


def find_cycles(edge):
    """Cycles of a functional graph whose nodes without an edge are roots."""
    state, cycles = {}, []
    for start in sorted(edge):
        path, d = [], start
        while d in edge and d not in state:
            state[d] = start
            path.append(d)
            d = edge[d]
        if state.get(d) == start and d in path:
            cycles.append(path[path.index(d):])
    return cycles
