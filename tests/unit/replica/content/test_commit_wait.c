// SPDX-License-Identifier: MIT
/* test_commit_wait.c - the table of why a commit waits, and until when */
#include "replica/content/commit_wait.h"
#include "replica/content/content.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static constexpr uint64_t SECOND = 1000000;
static constexpr uint64_t NEVER = UINT64_MAX;

#define DRAFT .has_draft = true
#define REQUESTED .has_draft = true, .is_requested = true
/* An open file, with the seconds of its first and last write, and of the present. */
#define OPEN(first, last, now)                                                                     \
	.has_draft = true, .has_writers = true, .first_usec = (first) * SECOND,                    \
	.last_usec = (last) * SECOND, .now_usec = (now) * SECOND

static const struct row {
	struct commit_facts facts;
	enum commit_wait reason;
	uint64_t due;
} table[] = {
	{{}, COMMIT_NO_DRAFT, NEVER},
	{{.has_earlier_version = true}, COMMIT_NO_DRAFT, NEVER},
	{{DRAFT}, COMMIT_READY, 0},

	/* No request ends these waits. */
	{{REQUESTED, .is_sidecar = true}, COMMIT_SIDECAR, NEVER},
	{{REQUESTED, .has_hot_journal = true, .is_imaging = true}, COMMIT_HOT_JOURNAL, NEVER},
	{{REQUESTED, .is_imaging = true, .has_earlier_version = true}, COMMIT_IMAGING, NEVER},
	{{.has_hot_journal = true}, COMMIT_HOT_JOURNAL, NEVER},
	{{REQUESTED, .has_earlier_version = true, .has_flushed_files = true},
	 COMMIT_EARLIER_VERSION,
	 0},
	{{REQUESTED, .has_flushed_files = true}, COMMIT_FLUSHED_FILES, 0},

	/* A request ends these. */
	{{DRAFT, .is_withheld = true}, COMMIT_MAY_BE_IGNORED, NEVER},
	{{REQUESTED, .is_withheld = true}, COMMIT_READY, 0},
	{{DRAFT, .is_in_append_run = true, .has_earlier_version = true}, COMMIT_APPENDS, NEVER},
	{{REQUESTED, .is_in_append_run = true}, COMMIT_READY, 0},
	{{OPEN(0, 5, 5), .is_requested = true}, COMMIT_READY, 0},

	/* An open file gets a version after a pause, or when it has been busy for long. */
	{{OPEN(0, 5, 6)}, COMMIT_WRITER, 7 * SECOND},
	{{OPEN(0, 5, 7)}, COMMIT_READY, 0},
	{{OPEN(0, 29, 29)}, COMMIT_WRITER, 30 * SECOND},
	{{OPEN(0, 30, 30)}, COMMIT_READY, 0},
	{{OPEN(0, 49, 49), .ingestion_usec = 5 * SECOND}, COMMIT_WRITER, 50 * SECOND},
	{{OPEN(0, 5, 5), .written = CONTENT_BUSY_BYTES - 1}, COMMIT_WRITER, 7 * SECOND},
	{{OPEN(0, 5, 5), .written = CONTENT_BUSY_BYTES}, COMMIT_READY, 0},
	{{OPEN(0, 5, 99), .is_ingested_early = true}, COMMIT_EARLY_INGESTION, NEVER},
	{{OPEN(0, 5, 6), .may_be_moving = true}, COMMIT_WRITER, 7 * SECOND},
	{{OPEN(0, 5, 7), .may_be_moving = true}, COMMIT_MOVE, 17 * SECOND},
	{{OPEN(0, 5, 17), .may_be_moving = true}, COMMIT_READY, 0},
	{{DRAFT, .may_be_moving = true, .is_ingested_early = true}, COMMIT_READY, 0},

	/* A disk image waits longer. */
	{{OPEN(0, 5, 9), .is_scattered = true, .quiet_usec = 35 * SECOND},
	 COMMIT_WRITER,
	 35 * SECOND},
	{{OPEN(0, 5, 99), .is_scattered = true, .quiet_usec = NEVER}, COMMIT_WRITER, 300 * SECOND},
	{{OPEN(0, 5, 300), .is_scattered = true, .quiet_usec = NEVER, .may_be_moving = true},
	 COMMIT_READY,
	 0},
};

static void each_row_holds(void **)
{
	for (size_t k = 0; k < ARRAY_LEN(table); k++) {
		const enum commit_wait reason = commit_wait_decide(&table[k].facts);
		const uint64_t due = commit_wait_due(&table[k].facts);

		if (reason != table[k].reason || due != table[k].due)
			fail_msg("row %zu: %s, due at %llu", k, commit_wait_name(reason),
				 (unsigned long long)due);
	}
}

static void each_reason_has_a_row_and_a_name(void **)
{
	for (enum commit_wait reason = COMMIT_READY; reason <= COMMIT_FLUSHED_FILES; reason++) {
		bool has_row = false;

		for (size_t k = 0; k < ARRAY_LEN(table); k++)
			has_row |= table[k].reason == reason;
		assert_true(has_row);
		assert_non_null(commit_wait_name(reason));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_row_holds),
		cmocka_unit_test(each_reason_has_a_row_and_a_name),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
