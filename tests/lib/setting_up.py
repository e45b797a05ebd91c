# SPDX-License-Identifier: MIT
"""Steps of set-up: a pairing on terminals, the recovery page, and a switch of the page's plan."""

import re

from terminal import Terminal

CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")
# Each was once taken for a yes or a no.
UNCLEAR_ANSWERS = ["ok", "keep", "Yes.", "yy", "no problem", "x" * 79 + "y"]


def start_pairing(inviter, joiner, invite_words, join_words, own=True, **options):
    """Admit the joiner.  Return both terminals: the joiner's is about to show its plan."""
    inviting = Terminal(inviter, "invite", *invite_words).expect(CODE.search)
    joining = Terminal(joiner, "join", CODE.search(inviting.text)[0], *join_words, **options)
    return inviting.answer("y" if own else "n", "y"), joining


def recovery_words(text):
    """Return the words that the question in this text asks for, from the page before it."""
    lines = {}
    for folder, rows in re.findall(r'# Recovery key \S+ of .* "(.*)"\n((?: ?\d+ .*\n)+)', text):
        lines[folder] = [row.split() for row in rows.splitlines()]
    return " ".join(lines[folder][int(line) - 1][int(word)]
                    for folder, line, word in re.findall(r"(\S+) line (\d+) word (\d+)", text))


def switch(browser, name, on):
    """Click a checkbox of the plan, and wait for the changed plan."""
    box = f"$('.plan:not([inert]) [name={name}]')"
    browser.until(f"{box}?.defaultChecked === {str(not on).lower()}")
    browser.run(f"document.querySelector('.plan [name={name}]').click()")
    browser.until(f"{box}?.defaultChecked === {str(on).lower()}")
