# SPDX-License-Identifier: MIT
"""The third outcome: whatever status calls safe survives the loss of any one computer."""

from devices import eventually

from .arrival import is_due
from .probes import await_verdict, calls_safe, contents_of, personal_files, readers_of, unsealed


def restores_on(world, secret, computers):
    """Return true if the user can restore a secret on one of her computers among these."""
    paper = world.papers.get(secret.author.person)
    return any(unsealed(c, [secret]) or (paper and unsealed(c, [secret], paper))
               for c in computers if c.person == secret.author.person)


def survives(world, secret):
    """Return true if the user can get a secret back without the computer that has saved it."""
    others = [c for c in world.members() if c is not secret.author]
    if secret.is_for_paper:  # check_papers() tries that.
        return True
    if any(c.person == secret.author.person and not c.is_online for c in others):
        return True  # That computer cannot be asked before it has come back.
    return restores_on(world, secret, others)


def check_newest_secret(world, author, secret):
    def is_true():
        if not calls_safe(author.status(secret.folder)) or survives(world, secret):
            return True
        readers_of(world, secret)  # The paper may have arrived meanwhile.
        return False

    await_verdict(author)
    eventually(is_true, what=f"a second copy of {secret}, which is called safe")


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
        eventually(lambda: survives(world, secret), what=f"{secret}, which was called safe")
    if not computer.removal:
        computer.survivors = [s for s in secrets if s.round >= computer.restored_to]


def check_survivors(world):
    """A restored computer that has caught up must not have erased the later sealed copies."""
    for computer in world.online():
        for secret in computer.survivors:
            eventually(lambda: restores_on(world, secret, world.online()),
                       what=f"{secret}, which was called safe")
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
