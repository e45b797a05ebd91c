# SPDX-License-Identifier: MIT
"""The columns of the table: what has happened to the keeper since it promised its copies.

Each state is a context in which the action runs.  A temporary state ends with the context.
"""

import contextlib
import os
import shutil

from copies.folder import ON_BOTH, ONLY_ON_NAS, PROMISED
from copies.packs import chunks
from household.clock import await_idle

STATES = {}


def state(function):
    STATES[function.__name__] = contextlib.contextmanager(function)
    return function


@state
def healthy(_):
    yield


@state
def switched_off(folder):
    folder.nas.power_off()
    yield
    folder.nas.run("daemon", "start")


@state
def destroyed(folder):
    folder.nas.discard()
    yield


@state
def booted_without_disk(folder):
    folder.nas.discard()
    folder.nas.run("daemon", "start")
    yield


@state
def store_lost(folder):
    """The daemon keeps running, and can still read the files that it has open."""
    await_idle()
    folder.nas.lose_store()
    yield
    folder.nas.power_off()


@state
def packs_lost(folder):
    folder.nas.lose_packs()
    yield
    folder.nas.power_off()  # the folder stops when it notices the loss
    folder.nas.run("daemon", "start")


@state
def corrupt(folder):
    """The first chunk of each file that the laptop also has is damaged.  Most chunks are intact."""
    nas, judge = folder.nas, folder.judge
    for name, pack in nas.packs().items():
        for chunk in chunks(pack):
            kind, part = judge.locate(chunk)
            if kind in ON_BOTH and part[0] == 0:
                nas.overwrite(name, chunk.offset + 4096, bytes(4096))
    assert judge.whole(nas) & PROMISED == ONLY_ON_NAS
    yield


@state
def restored(folder):
    """The keeper is catching up slowly, from a backup that is older than all files."""
    nas = folder.nas
    nas.power_off()
    nas.lose_packs()
    shutil.rmtree(nas.store_dir)
    os.rename(folder.backup, nas.store_dir)
    nas.run("daemon", "start")
    folder.await_members()
    yield


@state
def history_erased(folder):
    """The keeper has run the command that "status" advises for a full disk.

    A helper has no history of its own, and frees space when a member runs the command.
    """
    folder.attempt(folder.desk if folder.nas.role == "helper" else folder.nas,
                   "gc", "docs", "--older-than", "0")
    yield


@state
def full(folder):
    """The keeper takes nothing more, and frees all that it may."""
    folder.nas.configure(keep_free="1000T")
    folder.settle()
    yield
    folder.nas.configure(keep_free="1M")
