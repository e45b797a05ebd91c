# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/codec/personal_copy.c src/codec/personal_copy.h \
	src/codec/ack.c src/codec/ack.h \
	src/codec/aead.c src/codec/aead.h \
	src/codec/base64.c src/codec/base64.h \
	src/codec/beacon.c src/codec/beacon.h \
	src/codec/block_filter.c src/codec/block_filter.h \
	src/codec/bucket_format.c src/codec/bucket_format.h \
	src/codec/bundle.c src/codec/bundle.h \
	src/codec/card.c src/codec/card.h \
	src/codec/checkpoint_format.c src/codec/checkpoint_format.h \
	src/codec/circuit_wire.c src/codec/circuit_wire.h \
	src/codec/interim.c src/codec/interim.h \
	src/codec/introduction.c src/codec/introduction.h \
	src/codec/cpace.c src/codec/cpace.h \
	src/codec/cut.c src/codec/cut.h \
	src/codec/features.h \
	src/codec/gitindex.c src/codec/gitindex.h \
	src/codec/gitref.c src/codec/gitref.h \
	src/codec/gitwork.c src/codec/gitwork.h \
	src/codec/reftable.c src/codec/reftable.h \
	src/codec/gossip.c src/codec/gossip.h \
	src/codec/hlc.h \
	src/codec/save_mark.h \
	src/codec/decision.c src/codec/decision.h \
	src/codec/manifest.c src/codec/manifest.h \
	src/codec/offer_wire.c src/codec/offer_wire.h \
	src/codec/owner_record.c src/codec/owner_record.h \
	src/codec/paper_wire.c src/codec/paper_wire.h \
	src/codec/people_record.c src/codec/people_record.h \
	src/codec/member.c src/codec/member.h \
	src/codec/noise.c src/codec/noise.h \
	src/codec/pack_table.c src/codec/pack_table.h \
	src/codec/pairing.c src/codec/pairing.h \
	src/codec/pasted.c src/codec/pasted.h \
	src/codec/purge_list.c src/codec/purge_list.h \
	src/codec/reach_protocol.c src/codec/reach_protocol.h \
	src/codec/reach_secret.c src/codec/reach_secret.h \
	src/codec/patch_wire.c src/codec/patch_wire.h \
	src/codec/receipt.c src/codec/receipt.h \
	src/codec/record.c src/codec/record.h \
	src/codec/recovery_page.c src/codec/recovery_page.h \
	src/codec/recovery_words.c src/codec/recovery_words.h \
	src/codec/thinning_wire.c src/codec/thinning_wire.h \
	src/codec/history_wire.c src/codec/history_wire.h \
	src/codec/xattr_list.h \
	src/codec/rescue_entry.c src/codec/rescue_entry.h \
	src/codec/seal.c src/codec/seal.h src/codec/seal_impl.h \
	src/codec/seen.c src/codec/seen.h \
	src/codec/segment.c src/codec/segment.h \
	src/codec/sqlite.c src/codec/sqlite.h \
	src/codec/store.c src/codec/store.h \
	src/codec/wire.c src/codec/wire.h \
	src/codec/words.c src/codec/words.h

# The loop in cut.c has a jump for each byte.  Link-time optimization would drop the option.
src/codec/cut.o: AM_CFLAGS += $(BRANCH_CFLAGS) $(NO_LTO_FLAGS)
