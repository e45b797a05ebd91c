# SPDX-License-Identifier: MIT
"""The table of set-up, and its steps: a pairing on terminals, the recovery paper, and a switch of
the page's plan.  tests/mount/cli/setup_table.py and answers.py run the rows."""

import re

from terminal import Terminal

CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")
ASKS_FOR_WORDS = "to cancel: "
# Each was once taken for a yes or a no.
UNCLEAR_ANSWERS = ["ok", "keep", "Yes.", "yy", "no problem", "x" * 79 + "y"]
# An offered folder's name and its directory on the sender.  Then the place that is proposed if the
# sender is another person's computer, and if it is the user's own.  ~/Music exists and is empty,
# and ~/tools/x86 is in $PATH.
PROPOSED_PLACES = [
    ("photos", "bin", "~/photos", "~/bin"),
    ("bin", "scripts", "~/bin-2", "~/scripts"),
    ("tools", "tools", "~/tools-2", "~/tools"),
    ("Music", "Music", "~/Music-2", "~/Music"),
    ("keys", ".ssh", "~/keys", "~/keys"),
]
# What is typed as the place of the folder "pics", and the place in the next plan.
TYPED_PLACES = [
    ("~", "~/pics"),
    ("~/My Pictures", "~/My Pictures"),
    ("'HOME/Bob'\\''s photos' ", "~/Bob's photos"),
    ("'~/not closed", "~/Bob's photos"),
    ('"~/Photos"', "~/Photos"),
]
# The only argument of "create" in ~/peerfs, which has a directory "docs".  Then the name and place.
CREATED_PLACES = [
    ("~/Music", "Music", "~/Music"),
    ("~/Team Files/", "Team-Files", "~/Team Files"),
    ("docs", "docs", "~/docs"),
    ("./docs", "docs", "~/peerfs/docs"),
]
# A command, the MiB of each file in its directory on a disk of 32 MiB, and what happens to them.
SPACE = [
    ("create", [1] * 4, "copied"),
    ("create", [1] * 18, "moved"),
    ("join", [1] * 18, "moved"),
    ("create", [18], "refused"),
    ("join", [18], "left out"),
]


def start_pairing(inviter, joiner, invite_words, join_words, own=True, **options):
    """Admit the joiner.  Return both terminals: the joiner's is about to show its plan."""
    whose = "y" if own else "n"
    inviting = Terminal(inviter, "invite", *invite_words)
    inviting.expect(lambda text: CODE.search(text) or "own computer?" in text)
    asks_first = not CODE.search(inviting.text)  # The folder has a past.
    if asks_first:
        inviting.answer(whose).expect(CODE.search)
    joining = Terminal(joiner, "join", CODE.search(inviting.text)[0], *join_words, **options)
    if not asks_first:
        inviting.answer(whose)
    return inviting.answer("y"), joining


def recovery_words(text):
    """Return the words that the last question in this text asks for, from the page before it."""
    keys = {}
    for line in text.splitlines():
        if title := re.search(r'Recovery \w+ sheet-\w+ of .* "(.*)"$', line):
            rows = keys[title[1]] = []
        elif keys and re.fullmatch(r" ?\d( +[a-z]+)+", line):
            rows.append(line.split())
    asked = re.findall(r"(\S+) line (\d+) word (\d+)", re.split("Type these|Now type", text)[-1])
    return " ".join(keys.get(folder, rows)[int(line) - 1][int(word)]
                    for folder, line, word in asked)


def page_in(text):
    """Return the page of recovery keys that a terminal has shown."""
    return text[re.search("(?m)^# ", text).start():text.index("Copy or print this page")]


def switch(browser, name, on):
    """Click a checkbox or a radio button of the plan, and wait for the changed plan."""
    first = f"$('.plan:not([inert]) [name={name}]')"  # of two radio buttons, the one for "on"
    browser.until(f"{first}?.defaultChecked === {str(not on).lower()}")
    browser.run(f"const all = document.querySelectorAll('.plan [name={name}]');"
                f"all[{0 if on else 'all.length - 1'}].click()")
    browser.until(f"{first}?.defaultChecked === {str(on).lower()}")
