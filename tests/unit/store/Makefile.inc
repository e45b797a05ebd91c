# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/store/test_aside \
	tests/unit/store/test_bad_sectors \
	tests/unit/store/test_cores \
	tests/unit/store/test_empty_ranges \
	tests/unit/store/test_files \
	tests/unit/store/test_fingerprints \
	tests/unit/store/test_index \
	tests/unit/store/test_index_reopen \
	tests/unit/store/test_plaindir \
	tests/unit/store/test_preload \
	tests/unit/store/test_pool \
	tests/unit/store/test_reader \
	tests/unit/store/test_shelf \
	tests/unit/store/test_sorted_index \
	tests/unit/store/test_voids \
	tests/unit/store/test_writeback

tests_unit_store_test_aside_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_aside_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=access,--wrap=faccessat,--wrap=readdir64,--wrap=linkat,--wrap=fsync
tests_unit_store_test_bad_sectors_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_bad_sectors_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pread64
tests_unit_store_test_cores_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_empty_ranges_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_empty_ranges_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=shelf_next,--wrap=map_put
tests_unit_store_test_files_LDADD = $(TEST_SYS_LIBS)
# The test counts the calls of fdatasync() and makes them fail.
tests_unit_store_test_files_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fdatasync
tests_unit_store_test_fingerprints_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_plaindir_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_plaindir_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fdatasync
tests_unit_store_test_preload_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_index_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_index_reopen_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_index_reopen_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=mdb_env_open,--wrap=mdb_env_close
tests_unit_store_test_pool_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_reader_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_shelf_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_shelf_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=block_open
tests_unit_store_test_sorted_index_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_sorted_index_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=preadv64v2,--wrap=fstatvfs64,--wrap=run_merge_write,--wrap=run_merge_warm \
	-Wl,--wrap=mdb_txn_commit
tests_unit_store_test_voids_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_writeback_LDADD = $(TEST_SYS_LIBS)
tests_unit_store_test_writeback_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=sync_file_range,--wrap=fdatasync,--wrap=pthread_mutex_lock
