# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/keeping/keeping_impl.h \
	src/replica/parts/keeping/neighbours.c src/replica/parts/keeping/neighbours.h \
	src/replica/parts/keeping/node_dial.c src/replica/parts/keeping/node_dial.h \
	src/replica/parts/keeping/node_distrust.c src/replica/parts/keeping/node_distrust.h \
	src/replica/parts/keeping/node_drafts.c src/replica/parts/keeping/node_drafts.h \
	src/replica/parts/keeping/node_evict.c src/replica/parts/keeping/node_evict.h \
	src/replica/parts/keeping/node_exempt.c src/replica/parts/keeping/node_exempt.h \
	src/replica/parts/keeping/node_single.c src/replica/parts/keeping/node_single.h \
	src/replica/parts/keeping/node_promise.c src/replica/parts/keeping/node_promise.h \
	src/replica/parts/keeping/node_receipts.c src/replica/parts/keeping/node_receipts.h \
	src/replica/parts/keeping/node_share.c src/replica/parts/keeping/node_share.h \
	src/replica/parts/keeping/node_stores.c src/replica/parts/keeping/node_stores.h \
	src/replica/parts/keeping/node_complete.c src/replica/parts/keeping/node_complete.h \
	src/replica/parts/keeping/node_contact.c src/replica/parts/keeping/node_contact.h \
	src/replica/parts/keeping/node_copied.c src/replica/parts/keeping/node_copied.h \
	src/replica/parts/keeping/node_cache.c src/replica/parts/keeping/node_cache.h \
	src/replica/parts/keeping/node_keep_history.c src/replica/parts/keeping/node_keep_history.h \
	src/replica/parts/keeping/node_helpers.c src/replica/parts/keeping/node_helpers.h \
	src/replica/parts/keeping/node_keep.c src/replica/parts/keeping/node_keep.h \
	src/replica/parts/keeping/node_pieces.c src/replica/parts/keeping/node_pieces.h \
	src/replica/parts/keeping/node_vouch.c src/replica/parts/keeping/node_vouch.h \
	src/replica/parts/keeping/node_in_use.c src/replica/parts/keeping/node_in_use.h \
	src/replica/parts/keeping/node_missing.c src/replica/parts/keeping/node_missing.h \
	src/replica/parts/keeping/node_downloads.c src/replica/parts/keeping/node_downloads.h
