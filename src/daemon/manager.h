/* SPDX-License-Identifier: MIT */
/*
 * manager.h - the service manager that started the daemon, if one did: it is told how things stand,
 * and holds the descriptors of mounts over a crash (sd_notify(3), sd_listen_fds(3))
 */
#ifndef MANAGER_H
#define MANAGER_H

#include <stdbool.h>

bool manager_is_there(void);
void manager_tell(const char *state); /* "READY=1", say */
/* It holds copies of both from now on, until drop(), or until it gives the daemon up. */
void manager_hold(const char *folder, int mount_fd, int ledger_fd);
void manager_drop(const char *folder);
/* Have it hold the receiving end of a transfer (transfer.h) for the daemon that it starts next. */
void manager_hold_transfer(int end);

struct manager_left { /* what it held of the daemon before */
	char *names; /* of descriptors 3, 4, ..., each with a NUL; of those taken, blanks */
	int count;
};
void manager_left_init(struct manager_left *l); /* once, before there are threads */
/* Both descriptors, the caller's from then on; false: there are none for that folder. */
bool manager_take(struct manager_left *l, const char *folder, int *mount_fd, int *ledger_fd);
/* Return the end that manager_hold_transfer() was given, or -1. */
int manager_take_transfer(struct manager_left *l);
void manager_left_fini(struct manager_left *l); /* mounts that nobody took are ended */

#endif
