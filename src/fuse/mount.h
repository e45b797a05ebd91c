/* SPDX-License-Identifier: MIT */
/*
 * mount.h - a folder as a file system: FUSE requests in, replies out
 *
 * Only fuse/ and mount/ use libfuse.  The program that the user ran mounts
 * (mount_attach()) and hands the descriptor to the daemon, which serves it (mount_serve()); the
 * daemon never touches a path under a mount.
 */
#ifndef MOUNT_H
#define MOUNT_H

#include "fuse/cache/ledger.h"
#include "fuse/callers.h"
#include "fuse/ignore/rules.h"

struct mount;
struct mount_options {
	bool others; /* others = yes: local accounts own what they create */
	bool only_root; /* others = root: the kernel admits everybody, so the daemon must not */
	bool preserve_owner; /* owner = preserve */
	uint32_t uid, gid; /* owner = mounter: whose everything is */
	bool privileged; /* mounted by root: device nodes, trusted xattrs */
	bool events; /* programs that watch hear of changes from elsewhere (mount_poke()) */
	const char *polite; /* callers_new() */
	uint32_t mass_read; /* likewise: files_max */
	void (*on_writer)(void); /* a writer opened, wrote or closed a shared file; or NULL */
	struct bytes state; /* of mount_hand_over(), until mount_serve() returns: it has the rest */
	/* To be kept, or NULL; outlives the mount.  One that a daemon has left has the rest, too.
	 */
	struct ledger *ledger;
};

/*
 * In the daemon: serve fd (taken, also on error) with threads of its own until unmounted; then
 * gone() once, from one of those threads: it may not call mount_stop() itself.  One mount a host:
 * it is the host's front (host_set_front()) until mount_stop().
 */
enum err mount_serve(struct host *h, int take_fd, const char *dir, const struct mount_options *o,
		     void (*gone)(void *arg, struct mount *m), void *arg,
		     struct mount **ret) MUST_USE;
/* host_config.reopen for a ledger that was left; mount_serve() with it may then also fail by
 * ERR_NOTSUP: the kernel is older than Linux 6.16. */
enum err mount_reopen(void *ledger, struct node *n) MUST_USE;
/* Wait, for NOTIFY_WAIT_MS at most, until programs see what the daemon has changed by now. */
void mount_wait_told(struct mount *m);
void mount_await_closes(struct mount *m); /* see crew_await_closes() */
const char *mount_dir(const struct mount *m);
struct mount_why {
	bool exists;
	struct trees_entry entry; /* zeroed if not */
	struct ruling ruling;
	bool is_orphaned; /* it is ignored, and another device may have removed its rule */
};
/* Whether a path is ignored, and by what.  path: as trees_path() gives one. */
void mount_why(struct mount *m, struct bytes path, struct mount_why *ret);
/* Return the files after unionfs_rules_begin(), or NULL if the mount is ending. */
struct unionfs *mount_hold_files(struct mount *m);
#define MOUNT_SLOWED_MAX 8
struct mount_counts {
	uint64_t nodes, names, handles; /* that are kept of what the kernel holds: nodes.h */
	uint64_t parked; /* reads that wait for bytes */
	uint64_t ignored_files, ignored_bytes; /* trees_count() */
	char ignore_error[RULES_ERROR_MAX]; /* rules_error() */
	uint64_t paced; /* opens that wait for their turn */
	unsigned slowed_count;
	struct caller slowed[MOUNT_SLOWED_MAX];
	bool events; /* there is a peerfs-poke, and it is recognised */
	uint64_t events_told, events_missed;
};
void mount_counts(struct mount *m, struct mount_counts *ret);
/* List the reads that wait for other devices. */
void mount_waiting_reads(struct mount *m, struct caller_reads *ret);
/*
 * peerfs-poke's end of a SOCK_SEQPACKET socket that it made (taken, also on error): it is given
 * orders (pokewire.h) once it has looked nonce up in the root of the mount.  ERR_NOTSUP: no events
 * here; ERR_BUSY: there is one already; ERR_REFUSED: another user's.
 */
#define MOUNT_NONCE_TEXT 80
enum err mount_poke(struct mount *m, int take_fd, char nonce[MOUNT_NONCE_TEXT]) MUST_USE;
/*
 * End the service of a mount that another daemon goes on with, on a store with the files of
 * host_hand_over(): its state is appended, and *fd the connection.  Programs wait meanwhile.  On
 * error all is freed as well, and the mount is lost once *fd is closed (-1: it is).
 */
enum err mount_hand_over(struct mount *m, struct wr *state, int *fd) MUST_USE;
/* End the session (the kernel sees ENOTCONN unless unmounted before), join threads, free.  No
 * gone() after it.  Does not touch the mount point. */
void mount_stop(struct mount *m);

#endif
