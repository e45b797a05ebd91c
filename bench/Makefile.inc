# SPDX-License-Identifier: MIT
# Built always, so that they do not rot; run by hand, or by "make bench".
noinst_PROGRAMS += bench/machine_waits bench/machine_calls
bench_machine_waits_SOURCES = bench/machine_waits.c bench/figure.c bench/figure.h
bench_machine_calls_SOURCES = bench/machine_calls.c bench/figure.c bench/figure.h
bench_machine_calls_LDADD = $(SODIUM_LIBS) $(XXHASH_LIBS) $(ZSTD_LIBS)
EXTRA_DIST += bench/report.py bench/RESULTS.md

bench: $(noinst_PROGRAMS)
	bench/machine_waits && bench/machine_calls
.PHONY: bench
noinst_PROGRAMS += bench/visible
bench_visible_SOURCES = bench/visible.c bench/figure.c bench/figure.h
EXTRA_DIST += bench/twodevices.py bench/pair.py bench/merge.py bench/beside.py \
	bench/takeover.py
noinst_PROGRAMS += bench/apply
bench_apply_SOURCES = bench/apply.c bench/twins.c bench/twins.h bench/figure.c bench/figure.h
bench_apply_LDADD = $(SYS_LIBS)
noinst_PROGRAMS += bench/catchup
bench_catchup_SOURCES = bench/catchup.c bench/twins.c bench/twins.h bench/figure.c bench/figure.h
bench_catchup_LDADD = $(SYS_LIBS)
noinst_PROGRAMS += bench/live
bench_live_SOURCES = bench/live.c bench/figure.c bench/figure.h
EXTRA_DIST += bench/live.py
noinst_PROGRAMS += bench/passthrough bench/nullfs bench/fileops
bench_passthrough_SOURCES = bench/passthrough.c bench/daemon.c bench/daemon.h bench/figure.c \
	bench/figure.h
bench_passthrough_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS)
bench_passthrough_LDADD = $(FUSE_LIBS)
bench_nullfs_SOURCES = bench/nullfs.c bench/daemon.c bench/daemon.h bench/figure.c bench/figure.h
bench_nullfs_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS)
bench_nullfs_LDADD = $(FUSE_LIBS)
bench_fileops_SOURCES = bench/fileops.c bench/figure.c bench/figure.h
EXTRA_DIST += bench/local.py bench/localrows.py bench/places.py
EXTRA_DIST += bench/trust.py
noinst_PROGRAMS += bench/delay
bench_delay_SOURCES = bench/delay.c bench/figure.c bench/figure.h
EXTRA_DIST += bench/nearby.py bench/hosts.py
EXTRA_DIST += bench/adopt.py
