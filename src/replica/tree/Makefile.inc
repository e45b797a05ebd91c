# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/alert_rows.c src/replica/tree/alert_rows.h \
	src/replica/tree/alerts.c src/replica/tree/alerts.h \
	src/replica/tree/ancestor.c src/replica/tree/ancestor.h \
	src/replica/tree/arrival.c src/replica/tree/arrival.h \
	src/replica/tree/author_clock.c src/replica/tree/author_clock.h \
	src/replica/tree/cells.c src/replica/tree/cells.h \
	src/replica/tree/changes.c src/replica/tree/changes.h \
	src/replica/tree/conflicts.c src/replica/tree/conflicts.h \
	src/replica/tree/dirs.c src/replica/tree/dirs.h \
	src/replica/tree/discards.c src/replica/tree/discards.h \
	src/replica/tree/facts.c src/replica/tree/facts.h \
	src/replica/tree/forget.c src/replica/tree/forget.h \
	src/replica/tree/generation.c src/replica/tree/generation.h \
	src/replica/tree/gitdir.c src/replica/tree/gitdir.h \
	src/replica/tree/gitmerge.c src/replica/tree/gitmerge.h \
	src/replica/tree/gitobjects.c src/replica/tree/gitobjects.h \
	src/replica/tree/gitpacked.c src/replica/tree/gitpacked.h \
	src/replica/tree/gitscan.c src/replica/tree/gitscan.h \
	src/replica/tree/gitstack.c src/replica/tree/gitstack.h \
	src/replica/tree/history.c src/replica/tree/history.h \
	src/replica/tree/history_item.c src/replica/tree/history_item.h \
	src/replica/tree/history_left.c \
	src/replica/tree/history_pages.c src/replica/tree/history_pages.h \
	src/replica/tree/history_rows.h \
	src/replica/tree/history_purge.c src/replica/tree/history_purge.h \
	src/replica/tree/holding.c src/replica/tree/holding.h \
	src/replica/tree/link_summary.c src/replica/tree/link_summary.h \
	src/replica/tree/local.c src/replica/tree/local.h \
	src/replica/tree/move.c src/replica/tree/move.h \
	src/replica/tree/names.c src/replica/tree/names.h \
	src/replica/tree/notes.c src/replica/tree/notes.h \
	src/replica/tree/notice.c src/replica/tree/notice.h \
	src/replica/tree/orphans.c src/replica/tree/orphans.h \
	src/replica/tree/overlay.c src/replica/tree/overlay.h \
	src/replica/tree/page.c src/replica/tree/page.h \
	src/replica/tree/page_registers.c src/replica/tree/page_registers.h \
	src/replica/tree/past.c src/replica/tree/past.h \
	src/replica/tree/pin.c src/replica/tree/pin.h \
	src/replica/tree/place.c src/replica/tree/place.h \
	src/replica/tree/recent.c src/replica/tree/recent.h \
	src/replica/tree/reg.c src/replica/tree/reg.h \
	src/replica/tree/reg_names.c \
	src/replica/tree/revert.c src/replica/tree/revert.h \
	src/replica/tree/revert_scope.c src/replica/tree/revert_scope.h \
	src/replica/tree/revival.c src/replica/tree/revival.h \
	src/replica/tree/rows.c src/replica/tree/rows.h \
	src/replica/tree/rows_cache.c \
	src/replica/tree/rows_trial.c \
	src/replica/tree/saved_edits.c src/replica/tree/saved_edits.h \
	src/replica/tree/shown.h \
	src/replica/tree/snapshot.c src/replica/tree/snapshot.h \
	src/replica/tree/snapshot_import.c \
	src/replica/tree/snapshot_item.c src/replica/tree/snapshot_item.h \
	src/replica/tree/stands.c src/replica/tree/stands.h \
	src/replica/tree/thin.c src/replica/tree/thin.h \
	src/replica/tree/spared.c src/replica/tree/spared.h \
	src/replica/tree/superseded.c src/replica/tree/superseded.h \
	src/replica/tree/times.c src/replica/tree/times.h \
	src/replica/tree/tombstones.c src/replica/tree/tombstones.h \
	src/replica/tree/unchanged.c src/replica/tree/unchanged.h \
	src/replica/tree/view.c src/replica/tree/view.h \
	src/replica/tree/view_impl.h \
	src/replica/tree/walk.c src/replica/tree/walk.h
