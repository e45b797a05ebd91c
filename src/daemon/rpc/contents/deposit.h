/* SPDX-License-Identifier: MIT */
/* deposit.h - "peerfs wait --helper": find out whether a helper holds this device's contents */
#ifndef DEPOSIT_H
#define DEPOSIT_H

#include "daemon/folders.h"

/*
 * Ask each connected helper among the members to hold the contents at and below an entry.  Returns
 * EXIT_DONE if one has acknowledged all of them, and EXIT_TIME if the caller should ask again.
 * Returns EXIT_FALSE with a message if they are all full.
 */
enum exits deposit_check(struct folder *f, const struct shown *top,
			 const struct node_member *members, uint32_t count,
			 struct folders_say *say);

struct deposit_file {
	struct inode_id shown, file; /* as in struct shown */
	uint64_t size;
	int64_t mtime_ns;
	uint64_t unconfirmed; /* 0 once a helper holds all of its blocks that are here */
	bool ignores_draft; /* offer the visible version, even if the file has been written since */
};

/* Offer one helper the files that are unconfirmed, and update that field.  Returns false if the
 * helper is full. */
bool deposit_confirm(struct host *h, uint64_t session, struct deposit_file *files, size_t count);

#endif
