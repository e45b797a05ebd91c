# SPDX-License-Identifier: MIT
# Always built, so that they keep compiling.  Run them by hand, or with "make bench".
AM_CPPFLAGS += -I$(srcdir)/bench/lib
noinst_LIBRARIES += libbench.a
libbench_a_SOURCES = bench/lib/figure.c bench/lib/figure.h
EXTRA_DIST += bench/README.md bench/isolated bench/report.py bench/lib/pair.py

# The recorded figures, and the test that the tables in docs/ match them.
EXTRA_DIST += bench/chart.py bench/figures.py bench/figures.json bench/runs.md bench/tables.toml
LINT += tests/bench/test_figures.py

EXTRA_DIST += bench/compare/compare.py bench/compare/filesystems.py bench/compare/large_files.py
EXTRA_DIST += bench/compare/meter.py bench/compare/openssh.py bench/compare/results.py
EXTRA_DIST += bench/compare/library.py bench/compare/linux.py bench/compare/waiting.py
EXTRA_DIST += bench/compare/lab.py
EXTRA_DIST += bench/compare/line.py bench/compare/page_traces.py bench/compare/pages.py
EXTRA_DIST += bench/compare/cores.py
EXTRA_DIST += bench/compare/computers.py bench/compare/households.py bench/compare/whole_job.py
EXTRA_DIST += bench/compare/small_files.py bench/compare/transfers.py bench/compare/workstation.py

EXTRA_DIST += bench/sweep/calls.py bench/sweep/scenes.py bench/sweep/sweep.py
EXTRA_DIST += bench/sweep/timed_rows.py bench/sweep/world.py
LINT += tests/bench/test_sweep.py

noinst_PROGRAMS += bench/machine/machine_calls bench/machine/machine_waits
bench_machine_machine_calls_LDADD = libbench.a $(CORE_LIBS) $(ZSTD_LIBS)
bench_machine_machine_waits_LDADD = libbench.a
noinst_PROGRAMS += bench/machine/spindle
bench_machine_spindle_LDADD = $(FUSE_LIBS)
EXTRA_DIST += bench/lib/harddisk.py

noinst_PROGRAMS += bench/local/fileops bench/local/passthrough
bench_local_fileops_LDADD = libbench.a
bench_local_passthrough_SOURCES = bench/local/passthrough.c bench/local/daemon.c bench/local/daemon.h
bench_local_passthrough_LDADD = libbench.a $(FUSE_LIBS)
EXTRA_DIST += bench/local/local.py bench/local/localrows.py bench/local/places.py
EXTRA_DIST += bench/local/idle_folders.py bench/local/lookups.py bench/local/old_copy.py
EXTRA_DIST += bench/local/adopt.py bench/local/growth.py bench/local/watch.py bench/local/web.py
EXTRA_DIST += bench/local/builds.py bench/local/desktop.py bench/local/ignored_build.py
EXTRA_DIST += bench/local/status.py bench/local/upload_bytes.py
EXTRA_DIST += bench/local/census.py bench/local/web_files.py bench/local/web_photos.py

noinst_PROGRAMS += bench/space/timeshift.so
bench_space_timeshift_so_SOURCES = bench/space/timeshift.c
bench_space_timeshift_so_CPPFLAGS =
bench_space_timeshift_so_CFLAGS = -std=gnu23 -fPIC $(WARN_CFLAGS)
bench_space_timeshift_so_LDFLAGS = -shared
bench_space_timeshift_so_LDADD = -ldl
EXTRA_DIST += bench/space/history.py bench/space/scattered.py bench/space/year.py

noinst_PROGRAMS += bench/sync/apply bench/sync/catchup bench/sync/live bench/sync/visible
bench_sync_apply_SOURCES = bench/sync/apply.c bench/sync/twins.c bench/sync/twins.h
bench_sync_apply_LDADD = libbench.a $(SYS_LIBS)
bench_sync_catchup_SOURCES = bench/sync/catchup.c bench/sync/twins.c bench/sync/twins.h
bench_sync_catchup_LDADD = libbench.a $(SYS_LIBS)
bench_sync_live_LDADD = libbench.a
bench_sync_visible_LDADD = libbench.a
EXTRA_DIST += bench/sync/merge.py bench/sync/beside.py bench/sync/takeover.py
EXTRA_DIST += bench/sync/journal.py bench/sync/live.py bench/sync/repair.py bench/sync/twodevices.py
EXTRA_DIST += bench/sync/first_versions.py bench/sync/guest.py bench/sync/revoke.py bench/sync/turns.py

noinst_PROGRAMS += bench/network/delay
bench_network_delay_LDADD = libbench.a
EXTRA_DIST += bench/network/nearby.py bench/network/trust.py bench/network/hosts.py bench/network/backlog.py
EXTRA_DIST += bench/network/gossip.py bench/network/trees.py bench/network/claims.py bench/network/tree_jobs.py
noinst_PROGRAMS += bench/network/churn
bench_network_churn_SOURCES = bench/network/churn.c tests/lib/crowd.c tests/lib/crowd.h $(FAKE_SUITE)
bench_network_churn_LDADD = libbench.a $(CORE_LIBS)
EXTRA_DIST += bench/network/punch.py bench/network/away.py
EXTRA_DIST += bench/network/office.py
noinst_PROGRAMS += bench/network/three_sites
bench_network_three_sites_SOURCES = bench/network/three_sites.c tests/lib/sites.c tests/lib/sites.h
bench_network_three_sites_LDADD = $(CORE_LIBS)

noinst_PROGRAMS += bench/space/fill
bench_space_fill_LDADD = $(SYS_LIBS)
noinst_PROGRAMS += bench/space/photos
bench_space_photos_LDADD = $(SYS_LIBS)
EXTRA_DIST += bench/space/terabyte.py
EXTRA_DIST += bench/space/bounded.py bench/space/collect.py bench/space/keeper.py
EXTRA_DIST += bench/space/walk.py

EXTRA_DIST += bench/bucket/bucket.py bench/bucket/recover.py bench/bucket/traffic.py

bench: $(noinst_PROGRAMS)
	bench/machine/machine_waits && bench/machine/machine_calls
.PHONY: bench
