/* SPDX-License-Identifier: MIT */
/*
 * folders.h - the daemon's folders: found at start, created, joined, mounted
 *
 * Calls come from control threads and may take their time.  On error text says what happened and
 * what to do next, and the code is an exit code.
 */
#ifndef FOLDERS_H
#define FOLDERS_H

#include "base/map.h"
#include "codec/wire.h"
#include "config/conf.h"
#include "config/exits.h"
#include "daemon/handover.h"
#include "daemon/manager.h"
#include "folder/loop/loop.h"
#include "fuse/mount.h"
#include "os/paths.h"
#include <pthread.h>

#define FOLDERS_TEXT (PATHS_ENTRY_MAX + 512) /* a path, and what is the matter with it */

struct folders_say {
	char text[FOLDERS_TEXT];
};
struct daemon {
	struct paths paths;
	struct conf conf; /* as read at start */
	char name[MEMBER_NAME_MAX + 1]; /* the device's */
	struct sign_pair device;
	struct loop *loop;
	int lock_fd; /* held while the daemon runs: letgo_sign() */
	pthread_mutex_t mutex; /* creating, joining, mounting: one at a time */
	struct manager_left left; /* mounts of a daemon that crashed, until folders are open */
	struct map *unopened; /* folders that could not be opened at start: unopened.h */
	enum err listen_error; /* the result of port_listen() */
	enum err discovery_error; /* the result of loop_discover() */
	bool inherits_confinement; /* from the daemon that this process was before */
	bool closed; /* under the mutex: no folder is open any more */
	void (*stop)(void *arg); /* begin to end the daemon */
	/* The same, but that program takes its place; ready_fd (taken): who hears how that went. */
	enum exits (*restart)(void *arg, const char *program, int take_ready_fd,
			      struct folders_say *say);
	/* The same, but another process takes its place.  take_end: the sending end of a transfer
	 * (transfer.h), or -1 if the service manager is to start that process. */
	enum exits (*yield)(void *arg, int take_end, struct folders_say *say);
	void *stop_arg;
	void (*review_claims)(void); /* call it when a file was opened for writing; may be NULL */
};

/* Open every folder there is; one that cannot be opened is reported and left.  from: the daemon
 * before, whose mounts go on; NULL: none. */
void folders_open_all(struct daemon *d, struct handover *from);
/* Stop the mounts, settle, close all. */
void folders_close_all(struct daemon *d);
/* Close all for the next daemon, which has the mounts: into handover_new(). */
void folders_hand_over(struct daemon *d, int to);
/* Take over what may change while it runs, from the configuration as it is now. */
enum exits folders_reload(struct daemon *d, struct folders_say *say);
enum exits folders_create(struct daemon *d, const char *name, struct folders_say *say);
struct folders_joining {
	const char *invitation;
	const char *local; /* the name on this device, or NULL for the folder's own */
	bool patient; /* wait the full time, even if the inviter is known to be offline */
	bool has_returned; /* result: this device had been removed, and has kept its store */
};
/* Join a folder, and put its name on this device into name. */
enum exits folders_join(struct daemon *d, struct folders_joining *how,
			char name[MEMBER_NAME_MAX + 1], struct folders_say *say);
struct folders_recovery {
	const char *name;
	struct folder_id id;
	int spool_fd; /* of folder/bucket/recovery_fetch.h */
	bool force; /* go on if some changes are not accepted */
	bool read_only; /* see hostbucket_make_read_only() */
};
/* Create a folder from a bucket's log.  *ret_missing is that of recovery_build_store(). */
enum exits folders_recover(struct daemon *d, const struct folders_recovery *how,
			   uint64_t *ret_missing, struct folders_say *say);
enum exits folders_invite(struct daemon *d, const char *name, const struct loop_terms *t,
			  char text[INVITATION_TEXT_MAX], struct folders_say *say);
/* host_step() of an admin's event; *id: the folder's. */
enum exits folders_step(struct daemon *d, const char *name, struct event *ev, struct folder_id *id,
			struct folders_say *say);
/* Return the minor device number of the folder's mount, or 0 if it is unknown. */
unsigned folders_connection(struct daemon *d, struct folder *f);
/* fd: /dev/fuse, mounted on dir; taken.  connection: mount_connection(), or 0. */
enum exits folders_mount(struct daemon *d, const char *name, const char *dir, int take_fd,
			 unsigned connection, struct folders_say *say);
/* Stop serving the folder's mount, unless a file is open in it.  The caller detaches it. */
enum exits folders_end_idle_mount(struct daemon *d, const char *name, struct folders_say *say);
/* peerfs-poke offers itself: mount_poke().  fd: taken. */
enum exits folders_poke(struct daemon *d, const char *name, int take_fd,
			char nonce[MOUNT_NONCE_TEXT], struct folders_say *say);
/* Where it is mounted now, else ""; where it was last; of a mount, what there is to count. */
struct folders_where {
	unsigned connection; /* of the mount, or 0 */
	char dir[PATHS_MAX], remembered[PATHS_MAX];
	bool has_moved; /* a directory above the mount was renamed */
	bool is_detached; /* dir no longer shows it, but a program or container still uses it */
	struct mount_counts counts;
};
void folders_where(struct daemon *d, struct folder *f, struct folders_where *ret);
/* Do the same, but leave "remembered" empty.  This does not read the configuration file. */
void folders_where_now(struct daemon *d, struct folder *f, struct folders_where *ret);
/* Call mount_waiting_reads().  The list is empty if the folder is not mounted. */
void folders_waiting_reads(struct daemon *d, struct folder *f, struct caller_reads *ret);
/* mount_why() of a path behind the mount point.  ERR_NOENT: f is not mounted; ERR_NOMEM. */
enum err folders_why(struct daemon *d, struct folder *f, const char *rest,
		     struct mount_why *ret) MUST_USE;
/* Call mount_await_closes(), if the folder is mounted. */
void folders_await_closes(struct daemon *d, struct folder *f);
/* Wait until programs on the mounts see what a request has changed: mount_wait_told(). */
void folders_wait_told(struct daemon *d);
/* Says why no folder of that name is open. */
enum exits folders_none(const struct daemon *d, const char *name, struct folders_say *s);

#endif
