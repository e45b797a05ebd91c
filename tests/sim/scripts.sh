#!/bin/sh
# SPDX-License-Identifier: MIT
# Run the script of each fixed bug with the seed that it names.  With PEERFS_REPEATS=N, run it with
# N consecutive seeds.
for script in "${srcdir:-.}"/tests/sim/scripts/*; do
	tests/sim/sim --script "$script" --runs "${PEERFS_REPEATS:-1}" || exit 1
done
