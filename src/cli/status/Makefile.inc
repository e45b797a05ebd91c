# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/status/show_own.c src/cli/status/show_own.h \
	src/cli/status/show_personal.c src/cli/status/show_personal.h \
	src/cli/status/absence.c src/cli/status/absence.h \
	src/cli/status/bucket_facts.c src/cli/status/bucket_facts.h \
	src/cli/status/causes.c src/cli/status/causes.h \
	src/cli/status/damage.c src/cli/status/damage.h \
	src/cli/status/dht_notes.c src/cli/status/dht_notes.h \
	src/cli/status/show_metered.c src/cli/status/show_metered.h \
	src/cli/status/diagnose.c src/cli/status/diagnose.h \
	src/cli/status/digest.c src/cli/status/digest.h \
	src/cli/status/disk_pool.c src/cli/status/disk_pool.h \
	src/cli/status/firewall.c src/cli/status/firewall.h \
	src/cli/status/fix.c src/cli/status/fix.h src/cli/status/fixes.def \
	src/cli/status/no_space.c src/cli/status/no_space.h \
	src/cli/status/problem.c src/cli/status/problem.h \
	src/cli/status/reach.c src/cli/status/reach.h \
	src/cli/status/show_team.c src/cli/status/show_team.h \
	src/cli/status/second_admin.c src/cli/status/second_admin.h \
	src/cli/status/safety.c src/cli/status/safety.h \
	src/cli/status/show_checkpoints.c src/cli/status/show_checkpoints.h \
	src/cli/status/show_ignore.c src/cli/status/show_ignore.h \
	src/cli/status/show_doubled.c src/cli/status/show_doubled.h \
	src/cli/status/show_originals.c src/cli/status/show_originals.h \
	src/cli/status/show_purge.c src/cli/status/show_purge.h \
	src/cli/status/show_space.c src/cli/status/show_space.h \
	src/cli/status/skew.c src/cli/status/skew.h \
	src/cli/status/show_unaware.c src/cli/status/show_unaware.h \
	src/cli/status/show_ready.c src/cli/status/show_ready.h \
	src/cli/status/summary.c src/cli/status/summary.h \
	src/cli/status/show.h \
	src/cli/status/show_alerts.c src/cli/status/show_alerts.h \
	src/cli/status/show_contents.c \
	src/cli/status/show_history.c \
	src/cli/status/show_dropped.c src/cli/status/show_dropped.h \
	src/cli/status/show_lost.c src/cli/status/show_lost.h \
	src/cli/status/show_members.c \
	src/cli/status/show_peers.c \
	src/cli/status/show_offers.c src/cli/status/show_offers.h \
	src/cli/status/show_dates.c src/cli/status/show_dates.h \
	src/cli/status/show_owner.c src/cli/status/show_owner.h \
	src/cli/status/show_paper.c src/cli/status/show_paper.h \
	src/cli/status/crossing.c src/cli/status/crossing.h \
	src/cli/status/show_crossing.c src/cli/status/show_crossing.h \
	src/cli/status/show_as_guest.c src/cli/status/show_as_guest.h \
	src/cli/status/show_guests.c src/cli/status/show_guests.h \
	src/cli/status/doubts.c src/cli/status/doubts.h \
	src/cli/status/versions.c src/cli/status/versions.h \
	src/cli/status/wording.c src/cli/status/wording.h
