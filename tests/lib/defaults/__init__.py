# SPDX-License-Identifier: MIT
"""The table of defaults: two computers that are set up as the README says, and then lost.

    home.py   the computers, their disks (the rows) and the set-up
    lives.py  the columns: what happens after the set-up
    cell.py   the rules that each cell checks

tests/mount/content/default_table.py chooses the cells.
"""
