# SPDX-License-Identifier: MIT
"""A household that uses peerfs for some weeks, has accidents, and is judged from outside.

    clock       the time of all computers
    computer    an account, its disks, its network cable and its daemon
    judge       the saved work, and the three rules
    user        set-up, and following the advice of "peerfs status"
    project     a repository that two computers adopt in different states
    situations  what happens on an ordinary day
    accidents   what goes wrong
    story       the order of all this for one seed

To add a situation or an accident, write one decorated function in its module.  It must report
saved work with judge.saved(), and work that the user knowingly gave up with judge.released().
To add a folder, extend computer.FOLDERS.  For a job that runs every night, use @nightly.
"""
