#!/bin/sh
# SPDX-License-Identifier: MIT
# Run a fixed set of random worlds.  PEERFS_SEEDS scales their number, and PEERFS_FULL=1 adds many
# more.  A failing seed is reduced to a script, which is the bug report.
sim=tests/sim/sim
[ -x "$sim" ] || exit 77
srcdir=${srcdir:-.}
seeds=${PEERFS_SEEDS:-500}
"$sim" --seed 1 --runs 5 --twice || exit 1
varied() {
	"$sim" --script "$srcdir/tests/sim/scripts/history-names-a-renumbered-bundle" --vary "$@"
}
varied --runs $((seeds / 50)) --twice || exit 1
[ "$(varied --runs 10 --verbose | grep '^trace' | sort -u | wc -l)" -gt 5 ] || exit 1
"$sim" --seed 1 --runs $((seeds * 2 / 5)) --small --roles || exit 1
"$sim" --seed 1 --runs $((seeds * 3 / 5)) --small --forks || exit 1
"$sim" --seed 1 --runs $((seeds * 2 / 25)) --small --twice || exit 1
"$sim" --seed 1 --runs $((seeds * 8 / 25)) --small --mixed || exit 1
"$sim" --seed 1 --runs $((seeds / 25)) --small --mixed --collect --twice || exit 1
"$sim" --seed 1 --runs $((seeds * 2 / 25)) --small --mixed --helper || exit 1
"$sim" --seed 1 --runs $((seeds * 2 / 25)) --small --mixed --checkpoints || exit 1
"$sim" --seed 1 --runs $(((seeds + 249) / 250)) --small --checkpoints --twice || exit 1
"$sim" --seed 1 --runs $((seeds / 50)) --small --mixed --checkpoints --hand-over || exit 1
"$sim" --seed 1 --runs $((seeds / 5)) --deaths || exit 1
"$sim" --seed 1 --runs $((seeds / 25)) --dates || exit 1
"$sim" --seed 1 --runs $((seeds / 10)) --queue || exit 1
"$sim" --seed 1 --runs $((seeds / 20)) --full || exit 1
"$sim" --seed 101 --runs $((seeds / 10)) --theft || exit 1
"$sim" --seed 247 --runs 1 --theft || exit 1 # members adopt the checkpoint of a void admin
if [ -n "$PEERFS_FULL" ]; then
	"$sim" --seed 1000000 --runs 40000 --small --shrink || exit 1
	"$sim" --seed 1000000 --runs 3000 --small --mixed --checkpoints --shrink || exit 1
	"$sim" --seed 1000 --runs 5000 --shrink
	exit
fi
"$sim" --seed 1000 --runs "$seeds" --small --shrink || exit 1
"$sim" --seed 6 --runs $((seeds / 25)) --shrink
