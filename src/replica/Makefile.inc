# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/admit.c src/replica/admit.h \
	src/replica/claims.c src/replica/claims.h \
	src/replica/clocks.c src/replica/clocks.h \
	src/replica/node_compact.c src/replica/node_compact.h \
	src/replica/expiry.c src/replica/expiry.h \
	src/replica/neighbours.c src/replica/neighbours.h \
	src/replica/node.c src/replica/node.h \
	src/replica/node_absent.c src/replica/node_absent.h \
	src/replica/node_accept.c \
	src/replica/node_base.c src/replica/node_base.h \
	src/replica/node_sides.c src/replica/node_sides.h \
	src/replica/node_trigger.c src/replica/node_trigger.h \
	src/replica/node_cache.c src/replica/node_cache.h \
	src/replica/node_cards.c src/replica/node_cards.h \
	src/replica/node_clock.c src/replica/node_clock.h \
	src/replica/node_collect.c src/replica/node_collect.h \
	src/replica/node_copies.c src/replica/node_copies.h \
	src/replica/node_dial.c src/replica/node_dial.h \
	src/replica/node_contact.c src/replica/node_contact.h \
	src/replica/node_keep_history.c src/replica/node_keep_history.h \
	src/replica/node_downloads.c src/replica/node_downloads.h \
	src/replica/node_events.c src/replica/node_events.h \
	src/replica/node_git.c src/replica/node_git.h \
	src/replica/node_guard.c src/replica/node_guard.h \
	src/replica/node_helpers.c src/replica/node_helpers.h \
	src/replica/node_identity.c \
	src/replica/node_impl.h \
	src/replica/node_import.c src/replica/node_import.h \
	src/replica/node_keep.c \
	src/replica/node_lists.c src/replica/node_lists.h \
	src/replica/node_local.c \
	src/replica/node_net.c \
	src/replica/node_notes.c \
	src/replica/node_open_files.c src/replica/node_open_files.h \
	src/replica/node_backfill.c src/replica/node_backfill.h \
	src/replica/node_checkpoint.c src/replica/node_checkpoint.h \
	src/replica/floor.c src/replica/floor.h \
	src/replica/node_floor.c src/replica/node_floor.h src/replica/node_floor_impl.h \
	src/replica/node_floor_raise.c src/replica/node_floor_raise.h \
	src/replica/node_floor_start.c src/replica/node_floor_start.h \
	src/replica/node_parts.c src/replica/node_parts.h \
	src/replica/node_history_range.c src/replica/node_history_range.h \
	src/replica/node_purge.c src/replica/node_purge.h src/replica/node_purge_impl.h \
	src/replica/node_purge_run.c src/replica/node_purge_run.h \
	src/replica/node_rescue.c src/replica/node_rescue.h \
	src/replica/node_plain.c src/replica/node_plain.h \
	src/replica/node_manifest.c src/replica/node_manifest.h \
	src/replica/node_pieces.c \
	src/replica/node_query.c \
	src/replica/node_rebuild.c src/replica/node_rebuild.h \
	src/replica/node_tree.c src/replica/node_tree.h \
	src/replica/node_rules.c src/replica/node_rules.h \
	src/replica/node_salvage.c src/replica/node_salvage.h \
	src/replica/node_salvage_redo.c src/replica/node_salvage_redo.h \
	src/replica/node_start.c \
	src/replica/node_thin.c src/replica/node_thin.h \
	src/replica/node_tidy.c \
	src/replica/write_state.c src/replica/write_state.h
