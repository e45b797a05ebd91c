# SPDX-License-Identifier: MIT
# Fuzz targets.  fuzz_X.c defines LLVMFuzzerTestOneInput(); its corpus is tests/fuzz/corpus/X.
# Plain builds link replay_main.c instead of a fuzzer, and `make check` replays every corpus file,
# and variants of those that have a name.  With --enable-fuzz (clang) libFuzzer brings its own main:
# run  tests/fuzz/fuzz_X -max_total_time=600 NEWDIR SRCDIR/tests/fuzz/corpus/X
# To add one: name it in FUZZ_TARGETS, give it an LDADD below, and add a corpus.
FUZZ_TARGETS = \
	tests/fuzz/fuzz_invitation \
	tests/fuzz/fuzz_noise \
	tests/fuzz/fuzz_wire \
	tests/fuzz/fuzz_fetch \
	tests/fuzz/fuzz_bundle \
	tests/fuzz/fuzz_manifest \
	tests/fuzz/fuzz_member \
	tests/fuzz/fuzz_checkpoint \
	tests/fuzz/fuzz_record \
	tests/fuzz/fuzz_snapshot \
	tests/fuzz/fuzz_history_pages \
	tests/fuzz/fuzz_store \
	tests/fuzz/fuzz_salvage \
	tests/fuzz/fuzz_node \
	tests/fuzz/fuzz_beacon \
	tests/fuzz/fuzz_dht \
	tests/fuzz/fuzz_interim \
	tests/fuzz/fuzz_router \
	tests/fuzz/fuzz_bucket_log \
	tests/fuzz/fuzz_pairing \
	tests/fuzz/fuzz_paper \
	tests/fuzz/fuzz_patch \
	tests/fuzz/fuzz_personal \
	tests/fuzz/fuzz_typed \
	tests/fuzz/fuzz_values \
	tests/fuzz/fuzz_web \
	tests/fuzz/fuzz_text \
	tests/fuzz/fuzz_diff3 \
	tests/fuzz/fuzz_exchange_base \
	tests/fuzz/fuzz_adopt_log \
	tests/fuzz/fuzz_import_batch \
	tests/fuzz/fuzz_presence \
	tests/fuzz/fuzz_purge \
	tests/fuzz/fuzz_command \
	tests/fuzz/fuzz_s3_response \
	tests/fuzz/fuzz_s3_settings \
	tests/fuzz/fuzz_reach_protocol \
	tests/fuzz/fuzz_rendezvous \
	tests/fuzz/fuzz_sqlite \
	tests/fuzz/fuzz_gitref \
	tests/fuzz/fuzz_floor \
	tests/fuzz/fuzz_claim \
	tests/fuzz/fuzz_guest \
	tests/fuzz/fuzz_guest_report \
	tests/fuzz/fuzz_stored_for \
	tests/fuzz/fuzz_upload_ranges \
	tests/fuzz/fuzz_doubled \
	tests/fuzz/fuzz_loads \
	tests/fuzz/fuzz_locks \
	tests/fuzz/fuzz_index_place \
	tests/fuzz/fuzz_run \
	tests/fuzz/fuzz_sides \
	tests/fuzz/fuzz_returning \
	tests/fuzz/fuzz_ignore \
	tests/fuzz/fuzz_rulecache \
	tests/fuzz/fuzz_stignore \
	tests/fuzz/fuzz_conf \
	tests/fuzz/fuzz_scan \
	tests/fuzz/fuzz_ctl \
	tests/fuzz/fuzz_peer \
	tests/fuzz/fuzz_fuse
FUZZ_CPPFLAGS = $(AM_CPPFLAGS) -DCORPUS='"$(abs_srcdir)/tests/fuzz/corpus"'
if FUZZ
FUZZ_MAIN = $(FUZZ_LDFLAGS)
FUZZ_MAIN_SLOW = $(FUZZ_LDFLAGS)
FUZZ_MAIN_SLOWER = $(FUZZ_LDFLAGS)
noinst_PROGRAMS += $(FUZZ_TARGETS)
# Tracing comparisons helps to pass a parser's checks.  Elsewhere it takes half of the time.
src/replica/%.o src/store/index.o src/store/shelf.o src/base/map.o src/base/hash.o \
	src/base/vector.o: \
	AM_CFLAGS += -fno-sanitize-coverage=trace-cmp \
	-fsanitize-ignorelist=$(srcdir)/tests/fuzz/ignorelist
tests/fuzz/fuzz_node.o: AM_CFLAGS += -DFUZZING
else
# Targets that take a millisecond or ten for one input replay fewer variants.
FUZZ_MAIN = libreplay.a
FUZZ_MAIN_SLOW = libreplay_slow.a
FUZZ_MAIN_SLOWER = libreplay_slower.a
check_LIBRARIES += libreplay.a libreplay_slow.a libreplay_slower.a
check_PROGRAMS += $(FUZZ_TARGETS)
TESTS += $(FUZZ_TARGETS)
endif
libreplay_a_SOURCES = tests/fuzz/replay_main.c
libreplay_a_CPPFLAGS = $(FUZZ_CPPFLAGS)
libreplay_slow_a_SOURCES = tests/fuzz/replay_main.c
libreplay_slow_a_CPPFLAGS = $(FUZZ_CPPFLAGS) -DVARIANTS_MAX=128
libreplay_slower_a_SOURCES = tests/fuzz/replay_main.c
libreplay_slower_a_CPPFLAGS = $(FUZZ_CPPFLAGS) -DVARIANTS_MAX=8
EXTRA_DIST += tests/fuzz/corpus tests/fuzz/ignorelist

FUZZ_SITE = tests/fuzz/site.c tests/fuzz/site.h
FUZZ_COMPOSE = tests/fuzz/compose.c tests/fuzz/compose.h
FUZZ_SERIAL_WRAPS = -Wl,--wrap=clock_usec,--wrap=clock_wall_ms,--wrap=clock_slept_usec \
	-Wl,--wrap=rand_seed,--wrap=pool_new,--wrap=pool_submit,--wrap=pool_submit_first \
	-Wl,--wrap=pool_stop,--wrap=pool_free,--wrap=host_settle \
	-Wl,--wrap=pthread_create,--wrap=pthread_join \
	-Wl,--wrap=index_flush,--wrap=shelf_open,--wrap=shelf_close,--wrap=fallocate64
tests_fuzz_fuzz_adopt_log_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_import_batch_LDADD = $(FUZZ_MAIN) libfront.a $(CORE_LIBS)
tests_fuzz_fuzz_router_LDADD = $(FUZZ_MAIN_SLOW) $(SYS_LIBS)
tests_fuzz_fuzz_beacon_LDADD = $(FUZZ_MAIN_SLOW) $(CORE_LIBS)
tests_fuzz_fuzz_dht_LDADD = $(FUZZ_MAIN_SLOWER) $(CORE_LIBS)
tests_fuzz_fuzz_interim_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_bucket_log_LDADD = $(FUZZ_MAIN_SLOW) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_bundle_LDADD = $(FUZZ_MAIN) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_command_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_conf_SOURCES = tests/fuzz/fuzz_conf.c $(FUZZ_SITE)
tests_fuzz_fuzz_conf_LDADD = $(FUZZ_MAIN_SLOW) $(SYS_LIBS)
tests_fuzz_fuzz_ctl_SOURCES = tests/fuzz/fuzz_ctl.c $(FUZZ_SITE)
tests_fuzz_fuzz_ctl_LDADD = $(FUZZ_MAIN_SLOWER) $(DAEMON_LIBS) $(SECCOMP_LIBS)
tests_fuzz_fuzz_exchange_base_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_diff3_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_fuse_SOURCES = tests/fuzz/fuzz_fuse.c $(FUZZ_SITE)
tests_fuzz_fuzz_fuse_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=crew_start
tests_fuzz_fuzz_fuse_LDADD = $(FUZZ_MAIN_SLOWER) $(FRONT_LIBS)
tests_fuzz_fuzz_gitref_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_history_pages_LDADD = $(FUZZ_MAIN_SLOW) $(CORE_LIBS)
tests_fuzz_fuzz_ignore_LDADD = $(FUZZ_MAIN) libfront.a $(CORE_LIBS)
tests_fuzz_fuzz_rulecache_LDADD = $(FUZZ_MAIN) libfront.a $(CORE_LIBS)
tests_fuzz_fuzz_stignore_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_invitation_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_manifest_LDADD = $(FUZZ_MAIN) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_checkpoint_LDADD = $(FUZZ_MAIN) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_member_LDADD = $(FUZZ_MAIN) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_node_SOURCES = tests/fuzz/fuzz_node.c tests/fuzz/hostile.c tests/fuzz/hostile.h \
	$(FUZZ_COMPOSE) $(FAKE_SUITE)
tests_fuzz_fuzz_node_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_noise_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_pairing_LDADD = $(FUZZ_MAIN_SLOW) $(CORE_LIBS)
tests_fuzz_fuzz_paper_LDADD = $(FUZZ_MAIN_SLOW) $(CORE_LIBS)
tests_fuzz_fuzz_patch_LDADD = $(FUZZ_MAIN_SLOW) $(SYS_LIBS)
tests_fuzz_fuzz_personal_LDADD = $(FUZZ_MAIN_SLOW) $(CORE_LIBS)
tests_fuzz_fuzz_peer_SOURCES = tests/fuzz/fuzz_peer.c $(FUZZ_SITE) $(FUZZ_COMPOSE) $(FAKE_SUITE) \
	tests/fuzz/serial.c tests/fuzz/serial.h tests/fuzz/snapshot.c tests/fuzz/snapshot.h
tests_fuzz_fuzz_peer_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_SERIAL_WRAPS) \
	-Wl,--wrap=link_send,--wrap=link_promise,--wrap=link_close,--wrap=link_keep,--wrap=link_forget
tests_fuzz_fuzz_peer_LDADD = $(FUZZ_MAIN_SLOWER) $(SYS_LIBS)
tests_fuzz_fuzz_purge_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_presence_LDADD = $(FUZZ_MAIN) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_record_LDADD = $(FUZZ_MAIN) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_loads_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_claim_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_guest_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_guest_report_LDADD = $(FUZZ_MAIN) $(DAEMON_LIBS) $(SECCOMP_LIBS)
tests_fuzz_fuzz_upload_ranges_LDADD = $(FUZZ_MAIN) $(DAEMON_LIBS) $(SECCOMP_LIBS)
tests_fuzz_fuzz_stored_for_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_doubled_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_index_place_LDADD = $(FUZZ_MAIN) $(DAEMON_LIBS) $(SECCOMP_LIBS)
tests_fuzz_fuzz_run_LDADD = $(FUZZ_MAIN) $(DAEMON_LIBS) $(SECCOMP_LIBS)
tests_fuzz_fuzz_locks_LDADD = $(FUZZ_MAIN) $(DAEMON_LIBS) $(SECCOMP_LIBS)
tests_fuzz_fuzz_floor_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_reach_protocol_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_rendezvous_LDADD = $(FUZZ_MAIN_SLOW) $(REACH_LIBS)
tests_fuzz_fuzz_returning_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_s3_response_LDADD = $(FUZZ_MAIN) $(S3_LIBS)
tests_fuzz_fuzz_s3_settings_LDADD = $(FUZZ_MAIN) $(S3_LIBS)
tests_fuzz_fuzz_scan_SOURCES = tests/fuzz/fuzz_scan.c $(FUZZ_SITE)
tests_fuzz_fuzz_scan_LDADD = $(FUZZ_MAIN_SLOW) $(SYS_LIBS)
tests_fuzz_fuzz_sides_LDADD = $(FUZZ_MAIN) $(LDADD)
tests_fuzz_fuzz_snapshot_SOURCES = tests/fuzz/fuzz_snapshot.c tests/fuzz/lone_view.h
tests_fuzz_fuzz_snapshot_LDADD = $(FUZZ_MAIN_SLOW) $(CORE_LIBS)
tests_fuzz_fuzz_sqlite_LDADD = $(FUZZ_MAIN_SLOW) $(CORE_LIBS)
tests_fuzz_fuzz_salvage_LDADD = $(FUZZ_MAIN_SLOWER) $(SYS_LIBS)
tests_fuzz_fuzz_store_LDADD = $(FUZZ_MAIN) libtest.a $(CORE_LIBS)
tests_fuzz_fuzz_text_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_typed_LDADD = $(FUZZ_MAIN) libfront.a $(CORE_LIBS)
tests_fuzz_fuzz_web_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_values_LDADD = $(FUZZ_MAIN) libsys.a $(CORE_LIBS)
tests_fuzz_fuzz_wire_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
tests_fuzz_fuzz_fetch_LDADD = $(FUZZ_MAIN) $(CORE_LIBS)
if FUZZ
tests_fuzz_fuzz_node_SOURCES += tests/fuzz/mutator.c
tests_fuzz_fuzz_peer_SOURCES += tests/fuzz/mutator.c
endif
