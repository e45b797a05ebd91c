# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/folder/test_arrivals \
	tests/unit/folder/test_background_rebuild \
	tests/unit/folder/test_bucket_claim \
	tests/unit/folder/test_bucket_log \
	tests/unit/folder/test_bucket_packs \
	tests/unit/folder/test_compaction \
	tests/unit/folder/test_crashes \
	tests/unit/folder/test_drain \
	tests/unit/folder/test_early \
	tests/unit/folder/test_floor_crashes \
	tests/unit/folder/test_host \
	tests/unit/folder/test_hostpatch \
	tests/unit/folder/test_ingest \
	tests/unit/folder/test_jobs \
	tests/unit/folder/test_journal_crashes \
	tests/unit/folder/test_outgoing \
	tests/unit/folder/test_pack_crashes \
	tests/unit/folder/test_plain \
	tests/unit/folder/test_presence \
	tests/unit/folder/test_probe \
	tests/unit/folder/test_repair \
	tests/unit/folder/test_tour \
	tests/unit/folder/test_troubles

# In the crash tests, a store's system calls go through tests/lib/witness.c.
CRASH_WRAP = -Wl,--wrap=pwritev64,--wrap=ftruncate64,--wrap=fallocate64,--wrap=fdatasync,--wrap=fsync \
	-Wl,--wrap=openat64,--wrap=__openat64_2,--wrap=mdb_txn_commit,--wrap=malloc,--wrap=calloc,--wrap=realloc \
	-Wl,--wrap=unlinkat,--wrap=renameat,--wrap=mkdirat,--wrap=sync_file_range
tests_unit_folder_test_bucket_packs_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_bucket_packs_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP)
tests_unit_folder_test_crashes_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_crashes_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP)
tests_unit_folder_test_drain_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_drain_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pool_submit,--wrap=link_send
tests_unit_folder_test_early_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_early_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP) \
	-Wl,--wrap=cores_usable,--wrap=cores_run,--wrap=pool_seal,--wrap=ingestion_run_early
tests_unit_folder_test_floor_crashes_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_floor_crashes_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP)
tests_unit_folder_test_host_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_hostpatch_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_hostpatch_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=node_pieces_shares_key,--wrap=node_pieces_charge_patch
tests_unit_folder_test_ingest_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_ingest_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=batching_ready_usec,--wrap=batching_spend \
	-Wl,--wrap=files_pack_sync,--wrap=files_pack_write,--wrap=node_publish_has_reader
tests_unit_folder_test_jobs_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_jobs_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_usec
tests_unit_folder_test_outgoing_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_outgoing_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pool_submit,--wrap=link_send \
	-Wl,--wrap=files_journal_end,--wrap=files_is_synced,--wrap=files_sync
tests_unit_folder_test_pack_crashes_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_pack_crashes_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP)
tests_unit_folder_test_plain_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_plain_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=admission_check \
	-Wl,--wrap=files_sync,--wrap=files_yield,--wrap=plaindir_write,--wrap=plaindir_commit \
	-Wl,--wrap=plaindir_read,--wrap=plaindir_check,--wrap=files_data_check
tests_unit_folder_test_presence_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_repair_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_repair_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP)
tests_unit_folder_test_troubles_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_troubles_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP)
tests_unit_folder_test_background_rebuild_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_bucket_claim_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_bucket_log_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_probe_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_probe_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=mapping_next_piece
tests_unit_folder_test_compaction_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_compaction_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=machine_memory,--wrap=run_next
tests_unit_folder_test_journal_crashes_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_journal_crashes_LDFLAGS = $(AM_LDFLAGS) $(CRASH_WRAP)
tests_unit_folder_test_arrivals_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_tour_LDADD = $(TEST_SYS_LIBS)
tests_unit_folder_test_tour_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=node_stat
