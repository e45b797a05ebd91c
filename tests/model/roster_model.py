# SPDX-License-Identifier: MIT
"""The membership rule of peerfs-wire(5), as a function of a set of records and a pin.

The model works on sets and uses no order, except for folders and records from before an owner key.
rosters.py checks its properties, and compares it with src/replica/members.
"""

import itertools
from dataclasses import dataclass, field
from functools import cached_property, lru_cache

OUT, HELPER, READER, WRITER, ADMIN = range(5)
UNLIMITED = 1 << 30
FOUNDER = "desk"
DECISIONS = ("found", "admit", "role", "revoke", "retire")
LISTS = ("owner", "recover")


@dataclass(frozen=True, eq=False)
class Record:
    """Besides decisions and lists, there are the kinds "accept", "key" (a new epoch) and "pin"."""

    kind: str
    author: str
    subject: str
    role: int
    past: frozenset  # all ancestors
    members: tuple = ()  # of a list: (device, role)
    under: object = None  # of a list or pin: the owner record that it follows or names
    signed: bool = False  # of an owner record: the previous key has appointed this one
    supports: bool = False  # of an admission: its subject has stated the rule
    # This stands for the hash, and for the cutoff.
    number: int = field(default_factory=itertools.count(1).__next__)

    def lists(self, device):
        return ADMIN if device == self.subject else dict(self.members).get(device, OUT)

    @cached_property
    def with_past(self):
        return self.past | {self}


def is_key(device):
    return device.startswith("key")


def concurrent(a, b):
    return a is not b and a not in b.past and b not in a.past


def in_hash_order(history):
    done, left = set(), sorted(history, key=lambda r: r.number)
    while left:
        ready = next(r for r in left if r.past <= done)
        left.remove(ready)
        done.add(ready)
        yield ready


def chain_of(pin):
    return chain_of(pin.under) + (pin,) if pin else ()


@dataclass
class Roster:
    roles: dict = field(default_factory=dict)
    left: dict = field(default_factory=dict)  # the roles of devices that retired themselves
    counting: set = field(default_factory=set)
    limiting: set = field(default_factory=set)  # these set a cutoff for their subject
    vouching: set = field(default_factory=set)  # these accept the changes of others
    admins: list = field(default_factory=list)  # by seniority; only without an owner key
    supporters: set = field(default_factory=set)
    owner: str = ""

    def role(self, device):
        return self.roles.get(device, OUT)

    def role_for(self, r):
        """Return the subject's role.  A device that retired itself can still be revoked."""
        return self.role(r.subject) or (
            self.left.get(r.subject, OUT) if r.author != r.subject else OUT
        )

    def allows(self, r):
        by_admin = self.role(r.author) == ADMIN
        if r.kind in ("found", "admit"):
            return by_admin or r.kind == "found"
        if r.subject == self.owner or not self.role_for(r):
            return False
        if self.owner and r.kind == "role" and not self.role(r.subject):
            return False
        if r.role < ADMIN and [d for d in self.roles if self.roles[d] == ADMIN] == [r.subject]:
            return False
        return by_admin or (r.kind == "retire" and r.author == r.subject)


@lru_cache(maxsize=50_000)
def without_owner(history):
    """Apply the records one by one, as all releases do."""
    s = Roster()
    for r in in_hash_order(history):
        if r.kind == "accept" and s.role(r.author) >= WRITER and r.subject in s.roles:
            s.counting.add(r)
            s.vouching.add(r)
        if r.kind not in DECISIONS or not s.allows(r):
            continue
        s.counting.add(r)
        if r.kind in ("revoke", "retire") or (
            r.kind == "role" and r.role < WRITER <= s.role_for(r)
        ):
            s.limiting.add(r)
            if s.role(r.author) >= WRITER:
                s.vouching.add(r)
        if r.kind in ("revoke", "retire"):
            s.left[r.subject] = s.role(r.subject) if r.author == r.subject else OUT
            s.roles[r.subject] = OUT
        elif r.kind == "role" and s.left.get(r.subject):
            s.left[r.subject] = r.role
        elif r.kind == "role" or not s.role(r.subject):
            if r.kind != "role":
                s.supporters = (
                    s.supporters | {r.subject} if r.supports else s.supporters - {r.subject}
                )
            s.left[r.subject], s.roles[r.subject] = OUT, r.role
        s.admins = [d for d in dict.fromkeys([*s.admins, r.subject]) if s.role(d) == ADMIN]
    return s


class Rule:
    """The rule with an owner key.  omit names a clause to leave out, to show that it is needed."""

    def __init__(self, history, chain, omit):
        self.omit, self.root = omit, chain[0]
        old = self.old = without_owner(self.root.past)
        self.keys = {o.subject for o in chain}
        records = sorted(history - self.root.past, key=lambda r: len(r.past))
        self.lists = [
            *chain,
            *(p for p in records if p.kind == "recover" and self.is_signed(p, chain)),
        ]

        # Rule 1: a decision is judged by its own ancestors.
        self.before = {r: evaluate(r.past, chain[-1], omit) for r in records if r.kind in DECISIONS}
        allowed = [r for r, s in self.before.items() if s.allows(r)]
        self.all_grants = [r for r in allowed if self.is_grant(r)]

        # Rule 2: a removal counts, unless the owner has overruled or undone it.
        self.removals = [
            x
            for x in allowed
            if self.is_removal(x)
            and (x.subject not in self.keys or omit == "immunity")
            and not self.is_overruled(x)
            and not self.is_undone(x)
        ]

        # Rule 3: a grant counts if its author acts as an admin, or the owner has confirmed it.
        self.grants = []
        for g in self.all_grants:
            if not self.is_void(g) or self.is_confirmed(g):
                self.grants.append(g)

        devices = {*old.roles, *(r.subject for r in allowed)}
        s = self.roster = Roster(
            {d: self.role_in(history, d) for d in devices}, owner=chain[-1].subject
        )
        s.counting = {*old.counting, *self.grants, *self.removals}
        s.counting |= {
            r
            for r in allowed
            if r.kind == "admit" and not self.is_grant(r) and self.standing(r) == ADMIN
        }
        accepts = {r for r in records if r.kind == "accept" and self.standing(r) >= WRITER}
        s.counting |= accepts
        limiting = {
            x
            for x in self.removals
            if x.kind != "role" or x.role < WRITER <= self.before[x].role_for(x)
        }
        s.limiting = old.limiting | limiting
        s.vouching = (
            old.vouching
            | accepts
            | {
                x
                for x in limiting
                if x.author not in self.keys and (self.standing(x) >= WRITER or omit == "vouching")
            }
        )
        for d in devices:
            s.left[d] = self.left_role(d) if not s.role(d) else OUT

    @staticmethod
    def is_signed(p, chain):
        """A key's recovery counts unless its successor was appointed without knowledge of it."""
        if (
            p.under not in chain
            or p.under not in p.past
            or not p.author == p.subject == p.under.subject
        ):
            return False
        return all(p in later.past for later in chain[chain.index(p.under) + 1:])

    def is_grant(self, r):
        had = self.before[r].role(r.subject)
        return not had if r.kind == "admit" else r.kind == "role" and 0 < had <= r.role

    def is_removal(self, r):
        return r.kind in ("revoke", "retire") or (
            r.kind == "role" and r.role < self.before[r].role(r.subject)
        )

    def is_overruled(self, x):
        needs = HELPER if x.author == x.subject and x.kind == "retire" else ADMIN
        return self.omit != "overruling" and any(
            concurrent(x, p) and p.lists(x.author) < needs for p in self.lists
        )

    def is_undone(self, x):
        return self.omit != "undoing" and any(
            x in p.past
            and all(q.lists(x.subject) > x.role for q in self.lists if q is p or concurrent(p, q))
            and not any(
                g.subject == x.subject and x in g.past and g in p.past for g in self.all_grants
            )
            for p in self.lists
        )

    def is_void(self, g):
        if any(concurrent(g, p) for p in self.lists):
            return True
        if g.kind == "role" and not self.role_in(g.past, g.subject) and self.omit != "promotion":
            return True
        return self.standing(g) < ADMIN and self.omit != "void"

    def is_confirmed(self, g):
        """A list confirms only the present membership.  Earlier ones keep their quarantine."""
        needs = HELPER if g.kind == "admit" else g.role
        again = [
            h
            for h in self.all_grants
            if h.kind == "admit" and h.subject == g.subject and g in h.past
        ]
        return self.omit != "confirming" and any(
            g in p.past and p.lists(g.subject) >= needs and p.past.isdisjoint(again)
            for p in self.lists
        )

    def standing(self, r):
        """Return the role by which a record's author acts."""
        limits = [
            x.role
            for x in self.removals
            if x.subject == r.author and x.kind != "retire" and concurrent(x, r)
        ]
        limits += [p.lists(r.author) for p in self.lists if concurrent(p, r)]
        return min([self.role_in(r.past, r.author), *limits])

    def role_in(self, scope, device):
        """A removal limits every grant that has not seen it.  A list is both, for every device."""
        lists = [(p, p.lists(device)) for p in self.lists if p in scope]
        grants = [(self.root, self.root.lists(device)), *lists]
        grants += [(g, g.role) for g in self.grants if g.subject == device and g in scope]
        limits = lists + [(x, x.role) for x in self.removals if x.subject == device and x in scope]
        return max(
            min([role, *(rest for x, rest in limits if x not in g.with_past)]) for g, role in grants
        )

    def left_role(self, device):
        """A device has left if only its own retirements keep it out."""
        last = [
            x
            for x in self.removals
            if x.subject == device
            and x.role == OUT
            and not any(g.subject == device and x in g.past for g in self.grants)
        ]
        if any(x.author != device for x in last):
            return OUT
        return max(
            (self.before[x].role(device) for x in last), default=self.old.left.get(device, OUT)
        )

    def restorable_roles(self):
        """Return the roles with which a recovery can bring devices back."""
        roles = {}
        for d in self.roster.roles:
            grants = [g for g in self.all_grants if g.subject == d]
            last = max(grants, key=lambda g: len(g.past), default=self.root)
            demotions = [
                x.role for x in self.removals if x.subject == d and x.role and x not in last.past
            ]
            roles[d] = min([last.role if grants else self.old.role(d), *demotions])
        return {d: role for d, role in roles.items() if role}

    def cuts_off(self, device, born):
        """Return true if nothing is accepted of a log that a writer began at born."""
        if self.omit == "cutoff":
            return False
        if born not in self.root.past and self.role_in(born.with_past, device) < WRITER:
            return True
        known = [x for x in self.roster.limiting if x.subject == device and x not in born.with_past]
        return self.roster.role(device) < WRITER and any(
            p.lists(device) < WRITER
            and p not in born.with_past
            and not any(x in p.past for x in known)
            for p in self.lists
        )


@lru_cache(maxsize=50_000)
def cached_rule(history, chain, omit):
    return Rule(history, chain, omit)


def rule_for(history, pin, omit):
    chain = tuple(o for o in chain_of(pin) if o in history)
    return cached_rule(history, chain, omit) if chain else None


def evaluate(history, pin, omit=""):
    rule = rule_for(history, pin, omit)
    return rule.roster if rule else without_owner(history)


def cutoff(history, pin, device, born, omit=""):
    """Return how much is accepted of a log of a device whose first bundle names the record born."""
    rule = rule_for(history, pin, omit)
    if (
        rule
        and rule.cuts_off(device, born)
        and evaluate(born.with_past, pin, omit).role(device) >= WRITER
    ):
        return 0
    limits = evaluate(history, pin, omit).limiting
    return min(
        (x.number for x in limits if x.subject == device and x not in born.with_past),
        default=UNLIMITED,
    )


def is_exposed(history, pin, key):
    """Return true if a device that may not read holds the key that a record gives."""
    s = evaluate(history, pin)
    return min(s.role(key.author), s.role(key.subject)) < READER


def senior(history):
    return next((d for d in without_owner(history).admins if not is_key(d)), None)


def is_sound(o):
    """Return true if its ancestors permit a folder's first owner record."""
    s = without_owner(o.past)
    return (
        not o.under
        and s.role(o.author) == s.role(o.subject) == ADMIN
        and all(d in s.supporters for d in s.roles if s.role(d))
    )


def follows_owner(r):
    return any(o.kind == "owner" and is_sound(o) for o in r.past)


def pin_of_paper(arrivals, paper, pin):
    """A paper trusts the first owner record that names it, from the admin that printed it."""
    if not is_key(paper) or (pin and pin.subject == paper):
        return pin
    printer = next(a.author for a in arrivals if a.kind == "admit" and a.subject == paper)
    owners = (o for o in arrivals if o.kind == "owner")
    return next((o for o in owners if (o.author, o.subject) == (printer, paper)), pin)


def pin_after(arrivals, device):
    """Return the owner record that a device trusts after it has received records in this order."""
    pin = None
    for k, r in enumerate(arrivals):
        if r.kind == "owner" and not pin and is_sound(r):
            pin = r if r.author == senior(frozenset(arrivals[:k])) else None
        if r.kind == "owner" and pin_of_paper([*arrivals[:k], r], device, pin) is r:
            pin = r
        if r.kind == "pin" and r.author == device:
            pin = r.under
        if (
            r.kind == "admit"
            and r.subject == device
            and not any(a.kind == "admit" and a.subject == device for a in arrivals[:k])
        ):
            stated = [a.under for a in arrivals[:k] if a.kind == "pin" and a.author == r.author]
            pin = stated[-1] if stated else pin_of_paper(arrivals[:k], r.author, pin)
        while pin and (
            heir := next((o for o in arrivals[: k + 1] if o.signed and o.under is pin), None)
        ):
            pin = heir
    return pin
