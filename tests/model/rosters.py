#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Check the membership rule on all small histories, and compare the C code with its model.

    rosters.py [--model-only] [WORD...]     only the runs whose titles have the words

ROSTERS names the program, and PEERFS_FULL=1 makes the histories longer.

A folder starts with the admins desk and lap, the writer nas, and two recovery keys.  Any admin may
write any record on any earlier state, so backdating is included, also to before the owner key.
Devices that are admitted later run an older release, unless the folder has an owner key by then.
"""

import itertools
import os
import random
import subprocess
import sys
from functools import cache

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from roster_model import (  # noqa: E402
    ADMIN,
    DECISIONS,
    LISTS,
    OUT,
    READER,
    UNLIMITED,
    WRITER,
    Record,
    chain_of,
    concurrent,
    cutoff,
    evaluate,
    follows_owner,
    in_hash_order,
    is_exposed,
    is_key,
    is_sound,
    pin_after,
    rule_for,
    without_owner,
)

DEVICES = ("desk", "lap", "nas", "key1", "key2", "guest", "friend")  # as rosters.c numbers them
OBSERVER = "nas"
make = cache(Record)


def founding():
    history = frozenset([make("found", "desk", "desk", ADMIN, frozenset(), supports=True)])
    for device, role in (("lap", ADMIN), ("nas", WRITER), ("key1", ADMIN), ("key2", ADMIN)):
        history |= {make("admit", "desk", device, role, history, supports=True)}
    return history


def members_of(roles):
    return tuple(sorted((d, role) for d, role in roles.items() if role))


FOUNDING = founding()
OWNER = make("owner", "desk", "key1", OUT, FOUNDING, members_of(without_owner(FOUNDING).roles))


# ---- histories ----


def decisions(past, s, kinds):
    present = {r.subject for r in past}
    devices = [d for d in DEVICES if not is_key(d) and (d != "friend" or "guest" in present)]
    for author, subject in itertools.product([d for d in devices if s.role(d) == ADMIN], devices):
        had = s.role(subject)
        options = {
            "admit": ("admit", WRITER, not had),
            "appoint": ("role" if had else "admit", ADMIN, had < ADMIN),
            "revoke": ("revoke", OUT, (had or s.left.get(subject)) and author != subject),
            "retire": ("retire", OUT, had),
            "demote": ("role", READER, had > READER),
            "unseat": ("role", WRITER, had == ADMIN),
            "repeat": ("admit", READER, had and author != subject),
            "accept": ("accept", OUT, subject in s.roles and author != subject),
            "key": ("key", OUT, had),
        }
        yield from (
            make(kind, author, subject, role, past)
            for name, (kind, role, applies) in options.items()
            if applies and name in kinds
        )
        if "shred" in kinds and author == subject and s.role("key1"):
            yield make("revoke", author, "key1", OUT, past)
    if "purge" in kinds and s.owner:
        yield from (make("revoke", s.owner, d, OUT, past) for d in devices if s.role(d))


def lists(past, s, pin, kinds):
    """A recovery may omit one member, and bring back one former member."""
    present = dict(members_of(s.roles))  # sorted, so that each run samples alike
    if "recover" in kinds and s.owner:
        last = rule_for(past, pin, "").restorable_roles()
        former = [d for d in sorted(last) if d not in present and not is_key(d)]
        for omitted, restored in itertools.product(
            [None, *(d for d in present if not is_key(d))], [None, *former]
        ):
            roles = present | {omitted: OUT} | ({restored: last[restored]} if restored else {})
            yield make("recover", s.owner, s.owner, OUT, past, members_of(roles), pin)
    for author in [
        d for d in ("desk", "lap") if s.role(d) == ADMIN and s.role("key2") and s.owner != "key2"
    ]:
        members = members_of(present | {s.owner: OUT})
        if "succeed" in kinds and pin:
            yield make("owner", author, "key2", OUT, past, members, pin, True)
        if "replace" in kinds and (pin or not any(r.kind == "owner" for r in past)):
            yield make("owner", author, "key2", OUT, past, members, pin)


@cache
def next_records(past, kinds):
    """Each author trusts the key that desk would trust after these records."""
    pin = pin_after(list(in_hash_order(past)), "desk")
    s = evaluate(past, pin)
    found = [*decisions(past, s, kinds), *lists(past, s, pin, kinds)]
    if "pin" in kinds:
        found += [
            make("pin", d, d, OUT, past, (), o)
            for d in ("desk", OBSERVER)
            for o in in_hash_order(past)
            if o.kind == "owner" and s.role(d) and (is_sound(o) or follows_owner(o))
        ]
    return found


def all_histories(kinds, length, start, pasts):
    """Yield each graph once, by always adding the head with the highest number last."""

    def extend(history, pasts):
        yield history
        if len(history) == len(start) + length:
            return
        heads = (history - start).difference(*(r.past for r in history))
        for past in pasts:
            highest = max((h.number for h in heads - past), default=0)
            for r in next_records(past, kinds):
                if r.number > highest and r not in history:
                    yield from extend(history | {r}, pasts + [p | {r} for p in pasts if past <= p])

    return extend(start, pasts)


def sampled_histories(kinds, length, count, owner_at):
    """The owner record has the index owner_at, unless a rival has come earlier."""
    chance = random.Random(length + owner_at)
    for _ in range(count):
        history = FOUNDING | ({OWNER} if owner_at == 0 else set())
        while len(history) < len(FOUNDING) + length:
            heads = [r for r in in_hash_order(history) if chance.random() < 0.45]
            past = FOUNDING.union(*(r.with_past for r in heads))
            by_kind = {}
            for r in next_records(
                past, ("replace",) if len(history - FOUNDING) == owner_at else kinds
            ):
                by_kind.setdefault((r.kind, r.role), []).append(r)
            history |= {chance.choice(chance.choice(list(by_kind.values())))} if by_kind else set()
            if not by_kind and len(history - FOUNDING) == owner_at:
                break
        yield history


def promoted_guest():
    """An admin that has not heard of lap's revocation promotes lap's guest.  Samples miss this."""
    owned = FOUNDING | {OWNER}
    admission = make("admit", "lap", "guest", WRITER, owned)
    promotion = make("role", "desk", "guest", ADMIN, admission.with_past)
    yield promotion.with_past | {make("revoke", "desk", "lap", OUT, owned)}


# ---- properties ----


def logs(history, pin):
    """List the logs that devices can have begun."""
    return [
        (r.subject, r)
        for r in history
        if r.kind in DECISIONS
        and not is_key(r.subject)
        and evaluate(r.with_past, pin).role(r.subject) >= WRITER
    ]


def gains(history, r, pin, omit):
    """Return true if the head r raises a role or a cutoff, or accepts changes."""
    rest = history - {r}
    s, before = evaluate(history, pin, omit), evaluate(rest, pin, omit)
    if r in s.vouching or any(role > before.role(d) for d, role in s.roles.items()):
        return True
    if (r.subject, r) in logs(history, pin) and evaluate(r.past, pin, omit).role(
        r.subject
    ) < WRITER:
        is_restored = any(p.kind == "recover" and p.lists(r.subject) for p in history)
        return not is_restored and cutoff(history, pin, r.subject, r, omit) > 0
    return any(
        cutoff(history, pin, *log, omit) > cutoff(rest, pin, *log, omit) for log in logs(rest, pin)
    )


def broken_by_removal(history, pin, omit, x):
    s, valid = evaluate(history, pin, omit), rule_for(history, pin, omit).lists
    if not evaluate(x.past, pin, omit).allows(x) or is_key(x.subject):
        return
    if any(
        concurrent(x, p) and p.lists(x.author) < ADMIN or x in p.past and p.lists(x.subject)
        for p in valid
    ):
        return  # The owner has overruled its author, or brought its subject back.
    if s.role(x.subject) and not any(
        g.subject == x.subject and g.kind == "admit" and x in g.past for g in history
    ):
        yield "a revocation is final"
    heads = history.difference(*(r.past for r in history))
    if any(
        r.author == x.subject
        and r.kind not in LISTS
        and concurrent(r, x)
        and gains(history, r, pin, omit)
        for r in heads
    ):
        yield "a revoked admin's concurrent records gain nothing"
    for g in history:
        if (
            g.kind == "admit"
            and g.author == x.subject
            and concurrent(g, x)
            and s.role(g.subject)
            and sum(a.kind == "admit" and a.subject == g.subject for a in history) == 1
            and not any(p.lists(g.subject) for p in valid)
        ):
            yield "a revoked admin's guest stays out"


def broken_by_list(history, pin, omit, p):
    s = evaluate(history, pin, omit)
    unseen = history - p.with_past
    if any(p.lists(r.author) or r in rule_for(history, pin, omit).lists for r in unseen):
        return
    if members_of(s.roles) != p.members:
        yield "a list decides, whatever the devices that it omits have written"
    for d, born in logs(p.past, pin):
        removals = [x for x in p.past if x.subject == d and x.kind in DECISIONS and born in x.past]
        is_restored = all(x.kind == "revoke" and pin in x.past for x in removals) and pin in p.past
        is_only_log = (
            sum(r.subject == d and r.kind in ("found", "admit", "role") for r in p.past) == 1
        )
        if (
            p.lists(d) >= born.role
            and is_restored
            and is_only_log
            and cutoff(history, pin, d, born, omit) < UNLIMITED
        ):
            yield "a recovery accepts the changes of the devices that it lists"


def broken_properties(history, pin, omit):
    rule = rule_for(history, pin, omit)
    if not rule:
        return
    s, new = rule.roster, history - rule.root.past
    if s.role(pin.subject) != ADMIN:
        yield "the owner key is an admin"
    if any(
        s.role(d) < WRITER and cutoff(history, pin, d, born, omit) == UNLIMITED
        for d, born in logs(history, pin)
    ):
        yield "a device that may not write has a cutoff"
    for r in new:
        if r.kind == "revoke":
            yield from broken_by_removal(history, pin, omit, r)
        if r in rule.lists:
            yield from broken_by_list(history, pin, omit, r)
    if len(rule.lists) == 1 and not any(concurrent(a, b) for a in new for b in history):
        today = without_owner(history)
        if (
            all(r in today.counting or r.kind not in DECISIONS for r in new)
            and today.role(pin.subject) == ADMIN
        ):
            if members_of(s.roles) != members_of(today.roles) or s.limiting != today.limiting:
                yield "without concurrency, an owner key changes nothing"


def describe(history):
    order = [r for r in in_hash_order(history) if r not in FOUNDING]
    return "; ".join(
        f"{n}. {r.author}: {r.kind} {r.subject} {r.role or r.members or ''}"
        + "".join(f" >{order.index(a) + 1}" for a in order if a in r.past)
        for n, r in enumerate(order, 1)
    )


def first_failures(histories, omit=""):
    failures = {}
    for history in histories:
        for name in broken_properties(
            history, pin_after(list(in_hash_order(history)), OBSERVER), omit
        ):
            failures[name] = min(failures.get(name, history), history, key=len)
        if failures and omit:
            break
    return failures


# ---- the C code ----


def script(arrivals, ranks):
    """Describe the records after the founding ones.  rosters.c orders their hashes by rank."""
    index = {r: k for k, r in enumerate(arrivals)}
    for r in arrivals[len(FOUNDING):]:
        parents = r.past.difference(*(a.past for a in r.past))
        roles = "".join(str(dict(r.members).get(d, OUT)) for d in DEVICES)
        yield (
            f"{r.kind} {DEVICES.index(r.author)} {DEVICES.index(r.subject)} {r.role} "
            f"{sum(1 << index[a] for a in parents)} {ranks[r]} {r.number} {index.get(r.under, 0)} "
            f"{int(r.signed)} {roles}"
        )


def expected(arrivals):
    history, pin = frozenset(arrivals), pin_after(arrivals, OBSERVER)
    s = evaluate(history, pin)
    words = [f"pin={arrivals.index(pin) if pin else 0}", "".join(str(s.role(d)) for d in DEVICES)]
    for r in arrivals[1:]:
        word = "".join(str(evaluate(r.with_past, pin).role(d)) for d in DEVICES)
        word += "c" if r in s.counting else ""
        word += "v" if r in s.vouching else ""
        word += "x" if r.kind == "key" and is_exposed(history, pin, r) else ""
        limit = cutoff(history, pin, r.subject, r) if r.kind in DECISIONS else UNLIMITED
        words.append(word + (f"<{limit}" if limit < UNLIMITED else ""))
    return " ".join(words)


def is_acceptable(history):
    """Before any owner record, all releases refuse the records of a device that is not a member."""
    return all(follows_owner(r) or without_owner(r.past).role(r.author) for r in history - FOUNDING)


def compare(program, histories):
    """Records arrive in a random order.  The hashes get one too, where it must not matter."""
    chance, cases, lines = random.Random(1), [], []
    for history in filter(is_acceptable, histories):
        arrivals = list(in_hash_order(FOUNDING | (history & {OWNER})))
        while len(arrivals) < len(history):
            arrivals.append(
                chance.choice(
                    [
                        r
                        for r in in_hash_order(history)
                        if r not in arrivals and r.past.issubset(arrivals)
                    ]
                )
            )
        by_hash = sorted(history - FOUNDING, key=lambda r: r.number)
        pin = pin_after(arrivals, OBSERVER)
        if OWNER in chain_of(pin) and all(OWNER in r.past or r.past == FOUNDING for r in by_hash):
            chance.shuffle(by_hash)
        cases.append(arrivals)
        lines += [*script(arrivals, {r: k for k, r in enumerate(by_hash)}), "end"]
    run = subprocess.run(
        [program], input="\n".join(lines) + "\n", stdout=subprocess.PIPE, text=True, check=False
    )
    answers = run.stdout.splitlines()
    answers += [f"ended with {run.returncode}"] * (len(cases) - len(answers))
    wrong = [
        (arrivals, answer)
        for arrivals, answer in zip(cases, answers)
        if answer != expected(arrivals)
    ]
    if wrong:
        arrivals, answer = wrong[0] if run.returncode else min(wrong, key=lambda w: len(w[0]))
        print(f"  FAILS {len(wrong):,} times: the C code agrees with the model")
        print(f"    {describe(frozenset(arrivals))}")
        print(
            *script(arrivals, dict.fromkeys(arrivals, 0)),
            f"C:     {answer}",
            f"model: {expected(arrivals)}",
            sep="\n",
        )
    return not wrong and bool(cases)


def main():
    full = int(os.environ.get("PEERFS_FULL") == "1")
    program = (
        None if "--model-only" in sys.argv else os.environ.get("ROSTERS", "tests/model/rosters")
    )
    words = [word for word in sys.argv[1:] if word != "--model-only"]
    owned = FOUNDING | {OWNER}
    core = ("appoint", "revoke", "recover")
    most = (*core, "admit", "retire", "demote", "unseat", "shred", "succeed", "replace")
    every = (*most, "repeat", "accept", "key", "purge", "pin")
    runs = {
        "all kinds, also from before the owner key": all_histories(
            every, 2, owned, [FOUNDING, owned]
        ),
        "appoint, revoke and recover": all_histories(core, 3 + full, owned, [owned]),
        "a promoted guest": promoted_guest(),
        "sampled, long": sampled_histories(every, 10, 600 + 10000 * full, 0),
        "sampled, with few kinds": sampled_histories(
            (*core, "admit", "demote"), 8, 600 + 10000 * full, 0
        ),
        "sampled, with a late owner key": sampled_histories(every, 8, 600 + 10000 * full, 3),
    }
    if full:
        runs["most kinds"] = all_histories(most, 3, owned, [FOUNDING, owned])
    runs = {
        title: histories
        for title, histories in runs.items()
        if all(word in title for word in words)
    }
    passed, seen = True, []
    for title, histories in runs.items():
        histories = list(histories)
        seen += histories
        print(f"{title}: {len(histories):,} histories", flush=True)
        for name, history in first_failures(histories).items():
            print(f"  FAILS: {name}\n    {describe(history)}")
            passed = False
        passed &= not program or compare(program, histories)
    for clause in (
        "void",
        "promotion",
        "vouching",
        "cutoff",
        "immunity",
        "overruling",
        "undoing",
        "confirming",
    ):
        if not words and not first_failures(seen, clause):
            print(f'FAILS: no property needs the clause "{clause}"')
            passed = False
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
