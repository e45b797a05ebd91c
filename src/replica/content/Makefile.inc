# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/content/outdated.c src/replica/content/outdated.h \
	src/replica/content/ahead.c src/replica/content/ahead.h \
	src/replica/content/appends.c src/replica/content/appends.h \
	src/replica/content/barrier.c src/replica/content/barrier.h \
	src/replica/content/boundaries.c src/replica/content/boundaries.h \
	src/replica/content/boundary_choice.c src/replica/content/boundary_choice.h \
	src/replica/content/close_record.c src/replica/content/close_record.h \
	src/replica/content/closes.c src/replica/content/closes.h \
	src/replica/content/commit_wait.c src/replica/content/commit_wait.h \
	src/replica/content/first_versions.c src/replica/content/first_versions.h \
	src/replica/content/flushed.c src/replica/content/flushed.h \
	src/replica/content/content.c src/replica/content/content.h \
	src/replica/content/content_ask.c \
	src/replica/content/content_ingest.c \
	src/replica/content/content_cut.c \
	src/replica/content/content_database.c src/replica/content/content_database.h \
	src/replica/content/content_hand.c \
	src/replica/content/content_impl.h \
	src/replica/content/content_replay.c src/replica/content/content_replay.h \
	src/replica/content/content_sidecar.c src/replica/content/content_sidecar.h \
	src/replica/content/content_states.c src/replica/content/content_states.h \
	src/replica/content/early.c src/replica/content/early.h \
	src/replica/content/equal_copies.c src/replica/content/equal_copies.h \
	src/replica/content/extents.c src/replica/content/extents.h \
	src/replica/content/failed_reads.c src/replica/content/failed_reads.h \
	src/replica/content/follow.c src/replica/content/follow.h \
	src/replica/content/image.c src/replica/content/image.h \
	src/replica/content/loads.c src/replica/content/loads.h \
	src/replica/content/overtaken.c src/replica/content/overtaken.h \
	src/replica/content/pattern.c src/replica/content/pattern.h \
	src/replica/content/pending_saves.c src/replica/content/pending_saves.h \
	src/replica/content/protection.c src/replica/content/protection.h \
	src/replica/content/quiet.h \
	src/replica/content/read_wait.c src/replica/content/read_wait.h \
	src/replica/content/reads.c src/replica/content/reads.h \
	src/replica/content/saving.c src/replica/content/saving.h \
	src/replica/content/sidecars.c src/replica/content/sidecars.h \
	src/replica/content/streams.c src/replica/content/streams.h \
	src/replica/content/open_files.c src/replica/content/open_files.h \
	src/replica/content/unpublished.c src/replica/content/unpublished.h \
	src/replica/content/waiting_drafts.c src/replica/content/waiting_drafts.h \
	src/replica/content/withheld.h \
	src/replica/content/work.c src/replica/content/work.h
