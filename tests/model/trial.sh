#!/bin/sh
# SPDX-License-Identifier: MIT
# A bounded part of the trial against the model: every row of the matrix, then random histories; then those in
# which members come to be readers or go, those with checkpoints, and those in which members fork their logs.
# The same histories on any machine; the seconds end what hangs.
set -eu
command -v python3 >/dev/null || exit 77
here=${srcdir:-.}/tests/model
seeds=${PEERFS_SEEDS:-500} # scales the random histories, as in tests/sim/seeds.sh
PYTHONDONTWRITEBYTECODE=1
export PYTHONDONTWRITEBYTECODE
python3 "$here/compare.py" tests/model/replay --watch --random $((seeds * 3 / 25)) --seconds 300
python3 "$here/compare.py" tests/model/replay --roles --random $((seeds * 3 / 50)) --seconds 300
python3 "$here/compare.py" tests/model/replay --checkpoints --random $((seeds / 25)) --seconds 300
exec python3 "$here/compare.py" tests/model/replay --forks --random $((seeds * 3 / 50)) --seconds 300
