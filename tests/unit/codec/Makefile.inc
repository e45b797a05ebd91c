# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/codec/test_ack \
	tests/unit/codec/test_aead \
	tests/unit/codec/test_base64 \
	tests/unit/codec/test_bundle \
	tests/unit/codec/test_circuit_wire \
	tests/unit/codec/test_cut \
	tests/unit/codec/test_gitindex \
	tests/unit/codec/test_hlc \
	tests/unit/codec/test_manifest \
	tests/unit/codec/test_member \
	tests/unit/codec/test_noise \
	tests/unit/codec/test_offer_wire \
	tests/unit/codec/test_pairing \
	tests/unit/codec/test_paper_wire \
	tests/unit/codec/test_personal_copy \
	tests/unit/codec/test_record \
	tests/unit/codec/test_recovery_page \
	tests/unit/codec/test_seal \
	tests/unit/codec/test_sqlite \
	tests/unit/codec/test_store \
	tests/unit/codec/test_vectors \
	tests/unit/codec/test_wire

tests_unit_codec_test_circuit_wire_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_codec_test_noise_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_codec_test_offer_wire_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_codec_test_paper_wire_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_codec_test_personal_copy_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_codec_test_vectors_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_codec_test_wire_CPPFLAGS = $(VECTORS_CPPFLAGS)
