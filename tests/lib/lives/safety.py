# SPDX-License-Identifier: MIT
"""The third outcome: whatever status calls safe survives the loss of any one computer."""

from devices import eventually

from . import faults
from .arrival import is_due
from .probes import await_verdict, calls_safe, contents_of, personal_files, unsealed


def heirs_of(world, secret, candidates):
    """Yield the computers on which the user can restore a secret."""
    paper = world.papers.get(secret.author.person)
    for computer in sorted(candidates, key=lambda c: c.person != secret.author.person):
        if computer is secret.author:
            continue
        if computer.person == secret.author.person and unsealed(world, computer, [secret]):
            yield computer
        elif paper and unsealed(world, computer, [secret], paper):
            yield computer


def can_restore(world, secret):
    if any(heirs_of(world, secret, world.members())):
        return True
    others = [c for c in world.members() if c is not secret.author]
    if any(c.person == secret.author.person and not c.is_online for c in others):
        return True  # That computer cannot be asked before it has come back.
    # A new computer with the paper would do, but every present one refuses these copies.
    return secret.author.person in world.papers and all(
        secret.author in c.memory.foreign for c in others if c.is_online)


def check_newest_secret(world, author, secret):
    def is_true(claim):
        return not claim(author.status(secret.folder)) or can_restore(world, secret)

    await_verdict(author)
    eventually(lambda: is_true(calls_safe), what=f"a second copy of {secret}, which is called safe")
    faults.expect(world, lambda: is_true(lambda status: status["safety"]["safe"]),
                  f"a second copy of {secret}, for safety.safe", faults.SafeWithoutPersonalFiles)


def claimed_safe(world, computer):
    """Return the saves that a computer's status calls safe: its personal files, and all notes."""
    await_verdict(computer)
    safe = [name for name, status in computer.folders().items() if calls_safe(status)]
    notes = [s for s in world.saves if not s.is_secret and not s.is_given_up
             and (s.author is computer or is_due(world, s, computer) and computer.is_online)]
    return [s for s in notes + personal_files(world, computer) if s.folder in safe]


def before_loss(world, computer):
    """Return the saves that must survive the loss of this computer.  Give up its others."""
    claimed = claimed_safe(world, computer)
    for save in world.saves:
        if save.author is computer and save not in claimed:
            save.is_given_up |= save.is_personal or not save.is_sent
    return claimed


def after_loss(world, computer, claimed):
    keeper = next(c for c in world.online() if c.keeps and c.places)
    for save in claimed:
        if not save.is_secret:
            eventually(lambda: contents_of(save.path_on(keeper)) == save.contents,
                       what=f"{save} on {keeper}")
    secrets = [save for save in claimed if save.is_secret]
    for secret in secrets[-1:]:
        eventually(lambda: can_restore(world, secret), what=f"{secret}, which was called safe")
    if not computer.removal:
        computer.survivors = [s for s in secrets if s.round >= computer.restored_to]


def check_survivors(world):
    """A restored computer that has caught up must not have erased the later sealed copies."""
    for computer in world.online():
        for secret in computer.survivors:
            faults.expect(world, lambda: unsealed(world, computer, [secret])
                          or can_restore(world, secret),
                          f"{secret}, which was called safe", faults.SealedCopyOverwritten)
        computer.survivors = []


def check_any_loss(world):
    """Disconnect all members, and count those that can read each note that is called safe."""
    claimed = {s for c in world.members() for s in claimed_safe(world, c) if not s.is_secret}
    for computer in world.users():
        computer.run("pause")
    for computer in world.members():
        eventually(lambda: not any(f["connected"] for f in computer.folders().values()))
    for save in claimed:
        holders = [c for c in world.members() if contents_of(save.path_on(c)) == save.contents]
        assert len(holders) > 1, f"{save} is called safe, but only {holders} can read it"
    print(f"{len(claimed)} notes were called safe")
