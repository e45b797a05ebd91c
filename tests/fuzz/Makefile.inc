# SPDX-License-Identifier: MIT
# Fuzz targets.  fuzz_X.c defines LLVMFuzzerTestOneInput(); its corpus is tests/fuzz/corpus/X.
# Plain builds link replay_main.c instead of a fuzzer, and `make check` replays every corpus file,
# and variants of those that have a name.  With --enable-fuzz (clang) libFuzzer brings its own main:
# run  tests/fuzz/fuzz_X -max_total_time=600 NEWDIR SRCDIR/tests/fuzz/corpus/X
# To add one: name it in FUZZ_TARGETS, give it the four lines below, and a corpus.
FUZZ_TARGETS = \
	tests/fuzz/fuzz_invitation \
	tests/fuzz/fuzz_noise \
	tests/fuzz/fuzz_wire \
	tests/fuzz/fuzz_bundle \
	tests/fuzz/fuzz_manifest \
	tests/fuzz/fuzz_member \
	tests/fuzz/fuzz_record \
	tests/fuzz/fuzz_store \
	tests/fuzz/fuzz_node \
	tests/fuzz/fuzz_beacon \
	tests/fuzz/fuzz_pairing \
	tests/fuzz/fuzz_typed \
	tests/fuzz/fuzz_values \
	tests/fuzz/fuzz_text \
	tests/fuzz/fuzz_adopt_log \
	tests/fuzz/fuzz_presence \
	tests/fuzz/fuzz_command \
	tests/fuzz/fuzz_ignore \
	tests/fuzz/fuzz_conf \
	tests/fuzz/fuzz_scan \
	tests/fuzz/fuzz_ctl \
	tests/fuzz/fuzz_peer \
	tests/fuzz/fuzz_fuse
FUZZ_CPPFLAGS = $(AM_CPPFLAGS) -DCORPUS='"$(abs_srcdir)/tests/fuzz/corpus"'
FUZZ_LINK = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
if FUZZ
FUZZ_MAIN =
noinst_PROGRAMS += $(FUZZ_TARGETS)
else
FUZZ_MAIN = tests/fuzz/replay_main.c
check_PROGRAMS += $(FUZZ_TARGETS)
TESTS += $(FUZZ_TARGETS)
endif
EXTRA_DIST += tests/fuzz/corpus tests/fuzz/replay_main.c tests/fuzz/RESULTS.md

tests_fuzz_fuzz_invitation_SOURCES = tests/fuzz/fuzz_invitation.c $(FUZZ_MAIN)
tests_fuzz_fuzz_invitation_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_invitation_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_invitation_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_noise_SOURCES = tests/fuzz/fuzz_noise.c $(FUZZ_MAIN)
tests_fuzz_fuzz_noise_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_noise_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_noise_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_wire_SOURCES = tests/fuzz/fuzz_wire.c $(FUZZ_MAIN)
tests_fuzz_fuzz_wire_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_wire_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_wire_LDADD = $(CORE_LIBS)

# Those of codec's own formats share what decodes and encodes again with the unit tests.
FUZZ_RECODE = tests/unit/recode.c tests/unit/recode.h $(FUZZ_MAIN)
FUZZ_RECODE_CPPFLAGS = $(FUZZ_CPPFLAGS) -I$(srcdir)/tests/unit

tests_fuzz_fuzz_bundle_SOURCES = tests/fuzz/fuzz_bundle.c $(FUZZ_RECODE)
tests_fuzz_fuzz_bundle_CPPFLAGS = $(FUZZ_RECODE_CPPFLAGS)
tests_fuzz_fuzz_bundle_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_bundle_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_manifest_SOURCES = tests/fuzz/fuzz_manifest.c $(FUZZ_RECODE)
tests_fuzz_fuzz_manifest_CPPFLAGS = $(FUZZ_RECODE_CPPFLAGS)
tests_fuzz_fuzz_manifest_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_manifest_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_member_SOURCES = tests/fuzz/fuzz_member.c $(FUZZ_RECODE)
tests_fuzz_fuzz_member_CPPFLAGS = $(FUZZ_RECODE_CPPFLAGS)
tests_fuzz_fuzz_member_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_member_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_record_SOURCES = tests/fuzz/fuzz_record.c $(FUZZ_RECODE)
tests_fuzz_fuzz_record_CPPFLAGS = $(FUZZ_RECODE_CPPFLAGS)
tests_fuzz_fuzz_record_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_record_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_store_SOURCES = tests/fuzz/fuzz_store.c $(FUZZ_RECODE)
tests_fuzz_fuzz_store_CPPFLAGS = $(FUZZ_RECODE_CPPFLAGS)
tests_fuzz_fuzz_store_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_store_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_node_SOURCES = tests/fuzz/fuzz_node.c tests/fuzz/hostile.c \
	tests/fuzz/hostile.h $(FUZZ_MAIN)
tests_fuzz_fuzz_node_CPPFLAGS = $(FUZZ_CPPFLAGS) -I$(srcdir)/tests/fuzz
tests_fuzz_fuzz_node_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_node_LDADD = $(CORE_LIBS)

# What takes a millisecond or ten for an input is replayed in fewer variants.
FUZZ_SLOW = $(FUZZ_CPPFLAGS) -DVARIANTS_MAX=128
FUZZ_SLOWER = $(FUZZ_CPPFLAGS) -DVARIANTS_MAX=8
FUZZ_SITE = tests/fuzz/site.c tests/fuzz/site.h $(FUZZ_MAIN)

tests_fuzz_fuzz_beacon_SOURCES = tests/fuzz/fuzz_beacon.c $(FUZZ_MAIN)
tests_fuzz_fuzz_beacon_CPPFLAGS = $(FUZZ_SLOW)
tests_fuzz_fuzz_beacon_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_beacon_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_pairing_SOURCES = tests/fuzz/fuzz_pairing.c $(FUZZ_MAIN)
tests_fuzz_fuzz_pairing_CPPFLAGS = $(FUZZ_SLOW)
tests_fuzz_fuzz_pairing_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_pairing_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_typed_SOURCES = tests/fuzz/fuzz_typed.c $(FUZZ_MAIN)
tests_fuzz_fuzz_typed_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_typed_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_typed_LDADD = libfront.a $(CORE_LIBS)

tests_fuzz_fuzz_values_SOURCES = tests/fuzz/fuzz_values.c $(FUZZ_MAIN)
tests_fuzz_fuzz_values_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_values_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_values_LDADD = src/cli/term/when.$(OBJEXT) $(CORE_LIBS)

tests_fuzz_fuzz_text_SOURCES = tests/fuzz/fuzz_text.c $(FUZZ_MAIN)
tests_fuzz_fuzz_text_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_text_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_text_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_ignore_SOURCES = tests/fuzz/fuzz_ignore.c $(FUZZ_MAIN)
tests_fuzz_fuzz_ignore_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_ignore_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_ignore_LDADD = libfront.a $(CORE_LIBS)

tests_fuzz_fuzz_conf_SOURCES = tests/fuzz/fuzz_conf.c $(FUZZ_SITE)
tests_fuzz_fuzz_conf_CPPFLAGS = $(FUZZ_SLOW)
tests_fuzz_fuzz_conf_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_conf_LDADD = $(SYS_LIBS)

tests_fuzz_fuzz_scan_SOURCES = tests/fuzz/fuzz_scan.c $(FUZZ_SITE)
tests_fuzz_fuzz_scan_CPPFLAGS = $(FUZZ_SLOW)
tests_fuzz_fuzz_scan_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_scan_LDADD = $(SYS_LIBS)

tests_fuzz_fuzz_ctl_SOURCES = tests/fuzz/fuzz_ctl.c $(FUZZ_SITE)
tests_fuzz_fuzz_ctl_CPPFLAGS = $(FUZZ_SLOWER)
tests_fuzz_fuzz_ctl_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_ctl_LDADD = libdaemon.a $(FRONT_LIBS)

tests_fuzz_fuzz_peer_SOURCES = tests/fuzz/fuzz_peer.c $(FUZZ_SITE)
tests_fuzz_fuzz_peer_CPPFLAGS = $(FUZZ_SLOWER)
tests_fuzz_fuzz_peer_LDFLAGS = $(FUZZ_LINK) \
	-Wl,--wrap=link_send,--wrap=link_promise,--wrap=link_close
tests_fuzz_fuzz_peer_LDADD = $(SYS_LIBS)

tests_fuzz_fuzz_fuse_SOURCES = tests/fuzz/fuzz_fuse.c $(FUZZ_SITE)
tests_fuzz_fuzz_fuse_CPPFLAGS = $(FUZZ_SLOWER) $(FUSE_CFLAGS)
tests_fuzz_fuzz_fuse_LDFLAGS = $(FUZZ_LINK) -Wl,--wrap=crew_start
tests_fuzz_fuzz_fuse_LDADD = $(FRONT_LIBS)

tests_fuzz_fuzz_adopt_log_SOURCES = tests/fuzz/fuzz_adopt_log.c $(FUZZ_MAIN)
tests_fuzz_fuzz_adopt_log_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_adopt_log_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_adopt_log_LDADD = $(CLI_LIBS)

tests_fuzz_fuzz_presence_SOURCES = tests/fuzz/fuzz_presence.c $(SAMPLE) $(FUZZ_MAIN)
tests_fuzz_fuzz_presence_CPPFLAGS = $(FUZZ_CPPFLAGS) -I$(srcdir)/tests/unit
tests_fuzz_fuzz_presence_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_presence_LDADD = $(CORE_LIBS)

tests_fuzz_fuzz_command_SOURCES = tests/fuzz/fuzz_command.c $(FUZZ_MAIN)
tests_fuzz_fuzz_command_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_command_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_command_LDADD = $(CLI_LIBS)
