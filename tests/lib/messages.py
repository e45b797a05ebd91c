# SPDX-License-Identifier: MIT
"""The messages in the sources that advise a command."""

import glob
import re

from devices import SOURCE, read

LITERAL = r'"(?:[^"\\\n]|\\.)*"'
# A comment, a character, or adjacent string literals, perhaps with macros between them.
TOKEN = re.compile(rf"/\*.*?\*/|'(?:[^'\\]|\\.)'|({LITERAL}(?:[\s\\]*(?:[A-Z_]+\s+)?{LITERAL})*)",
                   re.DOTALL)
CONVERSION = re.compile(r"%[-.*\d]*(?:z|l+|t)?[sdu]")
# The label of a fix, and its command or its row in fixes.def.
FIX = re.compile(rf"(?:problem_fix|fix_offer)\(\s*\w+,\s*((?:{LITERAL}\s*)+),\s*"
                 rf"(?:((?:{LITERAL}\s*)+)|FIX_(\w+))")


def text_of(literals):
    """Return the text of adjacent literals, with a sample word for each argument."""
    text = "".join(one[1:-1] for one in re.findall(LITERAL, literals))
    return CONVERSION.sub("docs", text.replace('\\"', '"'))


def sources():
    for path in sorted(glob.glob(f"{SOURCE}/src/**/*.[ch]", recursive=True)):
        yield read(path).decode()


def sentences():
    """Return every string that mentions a command."""
    texts = {text_of(found) for source in sources() for found in TOKEN.findall(source)}
    return sorted({line for text in texts for line in text.split("\\n") if "peerfs " in line})


def fixes():
    """Return the label and the command of every fix that has a literal label."""
    table = read(f"{SOURCE}/src/cli/status/fixes.def").decode()
    rows = {name: f"peerfs {command} {words}".replace("$", "docs").strip()
            for name, command, words in re.findall(r'FIX\((\w+), "([^"]*)", "([^"]*)"', table)}
    return sorted({(text_of(label), rows[row] if row else text_of(command))
                   for source in sources() for label, command, row in FIX.findall(source)})
