/* SPDX-License-Identifier: MIT */
/*
 * imports.h - adopted (mount/import_ioctl.h) and uploaded files, which bypass the data log
 *
 * Any thread may call these functions, without the node's lock.
 */
#ifndef PEERFS_IMPORTS_H
#define PEERFS_IMPORTS_H

#include "store/ingestion.h"

struct imports;
/* Return NULL if there is no memory. */
struct imports *imports_new(struct ingestion_context *context, struct files *files);
void imports_free(struct imports *m); /* accepts NULL */

/* Begin the import of an open file.  Returns ERR_REFUSED if it is tiny, or too many are open. */
enum err imports_begin(struct imports *m, uint64_t file, uint64_t size) MUST_USE;
/* Ingest the next bytes on the caller's thread.  Returns ERR_NOTSUP if the file is not being
 * imported.  Any other error ends the import. */
enum err imports_write(struct imports *m, uint64_t file, uint64_t off, struct bytes data) MUST_USE;
/* Complete an import before its size is reached, so that further bytes can be appended through the
 * data log.  After an error, the file has none of the imported bytes. */
enum err imports_finish(struct imports *m, uint64_t file) MUST_USE;
void imports_end(struct imports *m, uint64_t file); /* accepts any file */

/* Make the blocks of all imports durable.  Call it before such a file gets a name, and before
 * another file uses blocks that were stored before. */
enum err imports_flush(struct imports *m) MUST_USE;

#endif
