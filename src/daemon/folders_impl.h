/* SPDX-License-Identifier: MIT */
/* folders_impl.h - what folders_open.c, folders_mounts.c and leave.c share */
#ifndef FOLDERS_IMPL_H
#define FOLDERS_IMPL_H

#include "daemon/folders.h"
#include "replica/parts/copies/loss_policy.h"

enum exits folders_failed(struct folders_say *s, enum exits code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Under the mutex: close it, and remove its store.  The permit is from node_loss_permit(). */
enum exits folders_remove(struct daemon *d, struct folder *take_f, enum loss_permit permit,
			  struct folders_say *s);

/* ---- folders_mounts.c ---- */

void folders_end_mount(struct daemon *d, struct folder *f); /* if it is mounted */
/* Call mount_hold_files(), or return NULL if take_f is NULL or not mounted. */
struct unionfs *folders_hold_files(struct daemon *d, struct folder *take_f);
struct folders_had { /* of a folder, by the daemon before */
	struct handover_folder is; /* fd -1: no mount */
	struct ledger *ledger; /* if it crashed */
};
/* False: nothing.  Else one of the other two follows.  go_on(): if that cannot be, it is said. */
bool folders_had(struct daemon *d, struct handover *from, const char *name,
		 struct folders_had *ret);
void folders_go_on(struct daemon *d, struct folder *f, const struct folders_had *had);
void folders_lose(const char *name, struct folders_had *had, enum err why);

#endif
