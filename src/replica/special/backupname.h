/* SPDX-License-Identifier: MIT */
/* backupname.h - decide whether a rename only moves a file aside for a save */
#ifndef PEERFS_BACKUPNAME_H
#define PEERFS_BACKUPNAME_H

#include "base/bytes.h"

/* The kinds are ordered by how well they suit a save. */
enum backupname_kind {
	BACKUPNAME_DOCUMENT, /* "offer-acme.pdf": the file may live on under this name */
	BACKUPNAME_SCRATCH, /* "~WRL0001.tmp": it is hidden, or has another extension */
	BACKUPNAME_BACKUP, /* "offer.pdf~" */
};

/* Classify the new name of a file that had the name original.  Neither name is empty. */
enum backupname_kind backupname_classify(struct bytes name, struct bytes original);

/* Return a name without its extension.  The name of each of its backups starts with that. */
struct bytes backupname_stem(struct bytes name);

#endif
