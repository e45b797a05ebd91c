#!/bin/sh
# SPDX-License-Identifier: MIT
# Test that "sim --long" continues where its file ends.
set -eu
log=$(mktemp)
trap 'rm -f "$log"' EXIT
for runs in 1 600; do
	tests/sim/sim --long "$log" --jobs 2 --runs $runs
done
[ "$(cut -d' ' -f1-4 "$log" | tr '\n' ' ')" = "small 1 512 0 roles 1 256 0 " ]
