/* SPDX-License-Identifier: MIT */
/*
 * unread.h - marks of the versions that a restore replaced although it could not read them
 *
 * Such a version is usually on a lost device.  A conflict copy would be a file that no backup can
 * read and no keeper can fetch.  The version therefore goes into the history, and the restore adds
 * a mark (saved_edits.h), which outlasts the history, checkpoints and the file itself.
 *
 * The version is "awaited" from then on, until a device that has its contents saves it into the
 * folder (rescue/salvage.h).  Failures of the index are in v->bad.
 */
#ifndef PEERFS_UNREAD_H
#define PEERFS_UNREAD_H

#include "replica/tree/row_types.h"

/* Write the record that makes a version awaited. */
enum err unread_mark(const struct emitter *emitter, const struct head *version) MUST_USE;
bool unread_is_awaited(struct view *v, const struct head *version);

/* Record that the version may take its file back for as long as the file has this manifest. */
enum err unread_mark_substitute(const struct emitter *emitter, const struct head *version,
				struct bytes manifest) MUST_USE;
bool unread_is_substitute(struct view *v, const struct head *version, struct bytes manifest);

#endif
