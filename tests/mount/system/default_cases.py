# SPDX-License-Identifier: MIT
"""Each file in tests/mount imports no other, and each directory has a case in scripts/check."""

import os
import re
import subprocess
import sys

import pytest

from conftest import BASIC, TESTS, names_case
from devices import PATIENCE

IMPORT = re.compile(r"""(?m)(?:^ *(?:from|import) |import_module\(["'])([\w-]+)""")


def default_cases():
    output = subprocess.check_output(
        [sys.executable, "-B", "-m", "pytest", "--collect-only", "-q", "-m", "basic", TESTS],
        env=dict(os.environ, PEERFS_FULL=""), text=True, timeout=3 * PATIENCE)
    return [line for line in output.splitlines() if ".py::" in line]


@pytest.mark.no_mount
def each_directory_has_a_default_case():
    cases = default_cases()
    errors = [f"{entry} in tests/mount/basic selects no case" for entry in BASIC
              if not any(names_case(entry, case) for case in cases)]
    for name in sorted({path.parent.name for path in TESTS.glob("mount/*/*.py")}):
        if not any(case.startswith(f"mount/{name}/") for case in cases):
            errors.append(f"mount/{name} needs a case in tests/mount/basic")
    assert not errors, "\n".join(errors)


@pytest.mark.no_mount
def no_file_imports_another():
    paths = sorted(TESTS.glob("mount/*/*.py"))
    names = {path.stem for path in paths}
    errors = [f"{path.name} imports {name}. Move the shared code to tests/lib."
              for path in paths for name in IMPORT.findall(path.read_text(encoding="utf-8"))
              if name in names]
    assert not errors, "\n".join(errors)
