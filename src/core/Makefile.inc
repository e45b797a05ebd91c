# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/core/kv.c src/core/kv.h \
	src/core/ancestor.c src/core/ancestor.h \
	src/core/cells.c src/core/cells.h \
	src/core/conflicts.c src/core/conflicts.h \
	src/core/dirs.c src/core/dirs.h \
	src/core/facts.c src/core/facts.h \
	src/core/forget.c src/core/forget.h \
	src/core/history.c src/core/history.h src/core/history_left.c \
	src/core/local.c src/core/local.h \
	src/core/move.c src/core/move.h \
	src/core/names.c src/core/names.h \
	src/core/node_copies.c src/core/node_copies.h \
	src/core/node_identity.c \
	src/core/notes.c src/core/notes.h \
	src/core/notice.c src/core/notice.h \
	src/core/overlay.c src/core/overlay.h \
	src/core/past.c src/core/past.h \
	src/core/pin.c src/core/pin.h \
	src/core/place.c src/core/place.h \
	src/core/reg.c src/core/reg.h src/core/reg_names.c \
	src/core/roster_names.c \
	src/core/roster_removal.c \
	src/core/rows.c src/core/rows.h src/core/rows_cache.c src/core/rows_trial.c \
	src/core/stands.c src/core/stands.h \
	src/core/view.c src/core/view.h \
	src/core/walk.c src/core/walk.h \
	src/core/shown.h \
	src/core/view_impl.h
libcore_a_SOURCES += \
	src/core/roster.c src/core/roster.h src/core/roster_impl.h \
	src/core/mirror.c src/core/mirror.h \
	src/core/roster_ask.c src/core/roster_keys.c \
	src/core/seats.c src/core/seats.h
libcore_a_SOURCES += \
	src/core/admit.c src/core/admit.h \
	src/core/ahead.c src/core/ahead.h \
	src/core/content.c src/core/content.h src/core/content_impl.h \
	src/core/content_ask.c src/core/content_cut.c src/core/content_replay.c src/core/content_hand.c \
	src/core/event.h \
	src/core/extents.c src/core/extents.h \
	src/core/pace.h src/core/source.c src/core/source.h \
	src/core/pattern.c src/core/pattern.h src/core/supply.c src/core/supply.h \
	src/core/holding.c src/core/holding.h src/core/keepers.c src/core/keepers.h \
	src/core/duty.c src/core/duty.h src/core/evict.c src/core/evict.h \
	src/core/node_keep.c src/core/node_pieces.c src/core/fetch.c src/core/fetch.h \
	src/core/log.c src/core/log.h src/core/log_impl.h \
	src/core/log_accept.c src/core/log_arrivals.c src/core/log_dots.c src/core/log_fork.c \
	src/core/log_incs.c src/core/log_meant.c src/core/log_split.c \
	src/core/brake.c src/core/brake.h \
	src/core/mapping.c src/core/mapping.h \
	src/core/node.c src/core/node.h src/core/node_impl.h \
	src/core/node_accept.c src/core/node_local.c src/core/node_net.c src/core/node_query.c \
	src/core/node_notes.c src/core/node_start.c src/core/node_tidy.c \
	src/core/outbox.c src/core/outbox.h src/core/outbox_impl.h src/core/outbox_cut.c \
	src/core/reads.c src/core/reads.h \
	src/core/spread.c src/core/spread.h \
	src/core/stable.c src/core/stable.h \
	src/core/step.c src/core/step.h \
	src/core/tables.h \
	src/core/work.c src/core/work.h
