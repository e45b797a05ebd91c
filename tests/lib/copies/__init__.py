# SPDX-License-Identifier: MIT
"""The table of copies: every action that can give up data, against every state of the keeper.

    packs.py    read the blocks of a pack
    judge.py    which contents can be assembled from the disks
    keepers.py  the kinds of keeper
    folder.py   the fixture, with every kind of data
    states.py   the columns: what has happened to the keeper
    actions.py  the rows
    cell.py     the rule that each cell checks, and its exceptions

tests/mount/content/copy_table.py chooses the cells.
"""
