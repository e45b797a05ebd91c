# SPDX-License-Identifier: MIT
"""Several people share folders on real daemons.  The test knows whose each computer is.

    model    the people, their computers, and what they have saved
    user     how a person types a command, and answers its questions truthfully
    steps    the table of steps, which the decorator @step fills
    joining  every way into a folder, and a second folder
    changes  roles, labels, papers, going offline, backups, and every way out
    guests   a guest's share, and what may remain of it
    purges   a purge of a file that the guest has got
    gateway  logins and links
    work     the files that everybody saves after each step
    probes   what the checks see on a computer
    leaks    the first outcome: nobody gets a file that is not meant for him
    arrival  the second outcome: a saved file arrives, or status says that it has not
    safety   the third outcome: "safe" is true
    advice   the fourth outcome: a printed command succeeds, and ends its problem
    errors   the fifth outcome: a command that succeeds prints no error
    faults   the known faults, and how a story tolerates or shows one
    story    the order of all this, for a seed or for a written story

To add a step, write one function with that decorator.  Its choices must depend only on the model,
so that a seed always tells the same story.  A new step changes the story of every seed, so choose
the fixed seeds again.
"""
