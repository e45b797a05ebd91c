# SPDX-License-Identifier: MIT
# The worked examples of the format pages, and decoding and encoding again.
SAMPLE = tests/unit/sample.c tests/unit/sample.h tests/unit/recode.c tests/unit/recode.h

check_PROGRAMS += tests/unit/test_base
TESTS += tests/unit/test_base
tests_unit_test_base_SOURCES = tests/unit/test_base.c
tests_unit_test_base_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_base_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_base_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_manifest
TESTS += tests/unit/test_manifest
tests_unit_test_manifest_SOURCES = tests/unit/test_manifest.c $(SAMPLE)
tests_unit_test_manifest_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_manifest_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_manifest_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_cut
TESTS += tests/unit/test_cut
tests_unit_test_cut_SOURCES = tests/unit/test_cut.c
tests_unit_test_cut_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_cut_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_cut_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_seal
TESTS += tests/unit/test_seal
tests_unit_test_seal_SOURCES = tests/unit/test_seal.c $(SAMPLE)
tests_unit_test_seal_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_seal_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_seal_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_record
TESTS += tests/unit/test_record
tests_unit_test_record_SOURCES = tests/unit/test_record.c $(SAMPLE)
tests_unit_test_record_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_record_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_record_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_bundle
TESTS += tests/unit/test_bundle
tests_unit_test_bundle_SOURCES = tests/unit/test_bundle.c $(SAMPLE)
tests_unit_test_bundle_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_bundle_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_bundle_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_member
TESTS += tests/unit/test_member
tests_unit_test_member_SOURCES = tests/unit/test_member.c $(SAMPLE)
tests_unit_test_member_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_member_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_member_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_ack
TESTS += tests/unit/test_ack
tests_unit_test_ack_SOURCES = tests/unit/test_ack.c $(SAMPLE)
tests_unit_test_ack_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_ack_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_ack_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_store
TESTS += tests/unit/test_store
tests_unit_test_store_SOURCES = tests/unit/test_store.c $(SAMPLE)
tests_unit_test_store_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_store_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_store_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_vectors
TESTS += tests/unit/test_vectors
tests_unit_test_vectors_SOURCES = tests/unit/test_vectors.c $(SAMPLE)
tests_unit_test_vectors_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_vectors_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_vectors_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

EXTRA_DIST += \
	tests/vectors/ack.hex \
	tests/vectors/beacon.hex \
	tests/vectors/bundle.hex \
	tests/vectors/journal-frame.hex \
	tests/vectors/local-db.hex \
	tests/vectors/manifest-inline.hex \
	tests/vectors/manifest-node.hex \
	tests/vectors/manifest-tree.hex \
	tests/vectors/member-add.hex \
	tests/vectors/member-addr.hex \
	tests/vectors/member-found.hex \
	tests/vectors/member-keys.hex \
	tests/vectors/member-remove.hex \
	tests/vectors/member-role.hex \
	tests/vectors/pack-piece.hex \
	tests/vectors/record-attr.hex \
	tests/vectors/record-content.hex \
	tests/vectors/record-copy.hex \
	tests/vectors/record-inode.hex \
	tests/vectors/record-link.hex \
	tests/vectors/sealed-chunk.hex
EXTRA_DIST += tests/vectors/member-rename.hex tests/vectors/seen.hex
