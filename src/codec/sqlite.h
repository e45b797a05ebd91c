/* SPDX-License-Identifier: MIT */
/* sqlite.h - the names and formats of SQLite's journal files */
#ifndef SQLITE_H
#define SQLITE_H

#include "base/bytes.h"
#include "base/err.h"

#define SQLITE_MAGIC "SQLite format 3" /* with its NUL, the start of a plain database */
#define SQLITE_WAL_HEADER 32

enum sqlite_kind { SQLITE_NONE, SQLITE_JOURNAL, SQLITE_WAL, SQLITE_SHM, SQLITE_KINDS };

/* Return the kind of journal file that a name suggests.  If it suggests one, and database is not
 * NULL, *database is the part of name before the suffix. */
enum sqlite_kind sqlite_kind_of(struct bytes name, struct bytes *database);

/* Return the suffix of a kind other than SQLITE_NONE, such as "-wal". */
struct bytes sqlite_suffix(enum sqlite_kind kind);

/* Return true if these first bytes of a file are those of a database, a WAL or a journal. */
bool sqlite_has_magic(struct bytes head);

struct sqlite_page {
	uint64_t in_database, in_journal; /* byte offsets */
};

/* What SQLite's recovery would do to a database: replace these pages, and set its size. */
struct sqlite_recovery {
	bool needed; /* false: the database stays as it is, and the other fields are 0 */
	uint64_t size;
	uint32_t page_size, count;
	struct sqlite_page *pages; /* sorted, distinct and below size; free() them */
};

struct sqlite_source {
	enum sqlite_kind kind; /* SQLITE_JOURNAL or SQLITE_WAL */
	uint64_t size;
	/* Read exactly len bytes.  The range is never beyond size. */
	enum err (*read)(void *arg, uint64_t off, uint8_t *to, uint32_t len);
	void *arg;
};

/*
 * Work out the recovery from a journal.  It is the same for a journal that is still being written:
 * a WAL gives the last commit, and a rollback journal the state before its transaction.
 *
 * Return ERR_VERSION if the format is unknown, or if the outcome depends on a super-journal.  Also
 * return ERR_NOMEM and the errors of read().  *ret is written only on success.
 */
enum err sqlite_recover(const struct sqlite_source *from, struct sqlite_recovery *ret) MUST_USE;

#endif
