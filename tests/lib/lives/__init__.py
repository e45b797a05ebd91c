# SPDX-License-Identifier: MIT
"""Several people share folders on real daemons.  The test knows whose each computer is.

    model    the people, their computers, and what they have saved
    user     how a person types a command, and answers its questions truthfully
    steps    the table of steps, which the next four modules fill
    joining  every way into a folder, and a second folder
    changes  roles, labels, papers, going offline, backups, and every way out
    guests   a guest's share
    gateway  logins and links
    work     the files that everybody saves after each step
    checks   the outcomes: nothing leaks, everything arrives, and "safe" is true
    advice   the fourth outcome: a printed command succeeds, and ends its problem
    faults   the known faults, and how a story tolerates or shows one
    story    the order of all this, for a seed or for a written story

To add a step, write one function with the decorator @step.  Its choices must depend only on the
model, so that a seed always tells the same story.  Adding a step changes the story of every seed.
"""
