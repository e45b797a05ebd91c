// SPDX-License-Identifier: MIT
/*
 * imports.c - keep the open imports between their writes, and flush their blocks
 *
 * A crash discards an imported file that has no name, so its blocks are reported without a flush.
 *
 * I1  an import is in the list, or else one thread is using it
 * I2  a report is counted after its blocks are written, and before the replica knows them
 */
#include "store/imports.h"
#include <stdatomic.h>
#include <stdlib.h>

constexpr unsigned IMPORTS_MAX = 16; /* each has a window in memory */

struct import_file {
	uint64_t file;
	struct ingestion *ingestion;
	struct import_file *next;
};

struct imports {
	struct ingestion_context *context;
	struct files *files;
	atomic_uint count;
	_Atomic uint64_t reports, flushed_reports;
	pthread_mutex_t mutex;
	struct import_file *waiting; /* for their next write; under the mutex */
};

struct imports *imports_new(struct ingestion_context *context, struct files *files)
{
	struct imports *m = calloc(1, sizeof(*m));

	if (!m)
		return nullptr;
	m->context = context;
	m->files = files;
	m->reports = 1; /* A mount outlives a daemon that was killed. */
	(void)pthread_mutex_init(&m->mutex, nullptr);
	return m;
}

void imports_free(struct imports *m)
{
	if (!m)
		return;
	while (m->waiting)
		imports_end(m, m->waiting->file);
	(void)pthread_mutex_destroy(&m->mutex);
	free(m);
}

/* Take the import of a file out of the list (I1).  Return NULL if it has none. */
static struct import_file *take(struct imports *m, uint64_t file)
{
	struct import_file **link = &m->waiting;

	if (!m->count)
		return nullptr;
	(void)pthread_mutex_lock(&m->mutex);
	while (*link && (*link)->file != file)
		link = &(*link)->next;
	struct import_file *found = *link;

	if (found)
		*link = found->next;
	(void)pthread_mutex_unlock(&m->mutex);
	return found;
}

/* Put an import into the list, or free it if it has failed or is complete.  Return e. */
static enum err put(struct imports *m, struct import_file *import, enum err e)
{
	if (e || ingestion_is_complete(import->ingestion)) {
		m->count--;
		ingestion_free(import->ingestion);
		free(import);
		return e;
	}
	(void)pthread_mutex_lock(&m->mutex);
	import->next = m->waiting;
	m->waiting = import;
	(void)pthread_mutex_unlock(&m->mutex);
	return ERR_OK;
}

/* I2 */
static void count_report(void *imports)
{
	struct imports *m = imports;

	m->reports++;
}

enum err imports_begin(struct imports *m, uint64_t file, uint64_t size)
{
	const struct ingestion_hooks hooks = {.arg = m, .before_report = count_report};
	struct import_file *import = malloc(sizeof(*import));

	if (!import)
		return fail(ERR_NOMEM);
	*import = (struct import_file){.file = file};
	if (++m->count > IMPORTS_MAX || !file || size <= INLINE_BYTES_MAX)
		return put(m, import, ERR_REFUSED);
	import->ingestion = ingestion_new(m->context, hooks);
	if (!import->ingestion)
		return put(m, import, fail(ERR_NOMEM));
	return put(m, import, ingestion_begin_import(import->ingestion, file, size));
}

enum err imports_write(struct imports *m, uint64_t file, uint64_t off, struct bytes data)
{
	struct import_file *import = take(m, file);

	return import ? put(m, import, ingestion_write(import->ingestion, off, data)) : ERR_NOTSUP;
}

enum err imports_finish(struct imports *m, uint64_t file)
{
	struct import_file *import = take(m, file);

	return import ? put(m, import, ingestion_finish_import(import->ingestion)) : ERR_NOTSUP;
}

void imports_end(struct imports *m, uint64_t file)
{
	struct import_file *import = take(m, file);

	if (import)
		(void)put(m, import, ERR_CLOSED);
}

enum err imports_flush(struct imports *m)
{
	const uint64_t reports = m->reports;
	const enum err e = m->flushed_reports == reports ? ERR_OK : files_pack_sync(m->files);

	if (!e)
		m->flushed_reports = reports;
	return e;
}
