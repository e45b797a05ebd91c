/* SPDX-License-Identifier: MIT */
/*
 * poke.h - events for programs that watch the mount: what peerfs-poke is told, and who it is
 *
 * The kernel gives events only for what is done through the mount.  So a process of its own,
 * peerfs-poke(8), repeats what came from elsewhere, one order at a time, and poked.c answers its
 * requests without doing anything.  Nothing depends on it: without it events are missing.
 */
#ifndef POKE_H
#define POKE_H

#include "fuse/mount_impl.h"
#include "fuse/pokes.h"

struct poke;
#define POKE_NONCE_TEXT 80 /* room for a name that only the process knows */

enum err poke_new(struct mount *m, struct poke **ret) MUST_USE;
/* No more orders; the process ends, for which its requests must still be answered.  Accepts NULL.
 */
void poke_stop(struct poke *p);
void poke_free(struct poke *p); /* when no request is carried any more; accepts NULL */

/* News to the kernel, under the host's lock: an order never stands for a tree whose changes are
 * not all here.  Then, without it: all that follows from a step is done. */
void poke_change(struct poke *p, const struct change *c);
void poke_own(struct poke *p, const struct change *c); /* no news: a request of the kernel did it */
void poke_kick(struct poke *p);
void poke_grown(struct poke *p); /* after nodes_set_grown(); accepts NULL */
/* Have the process look up .peerfs, as virtual_look_up() does.  Accepts NULL. */
void poke_look_up_virtual(struct poke *p);

/*
 * A process offers itself over a SOCK_SEQPACKET socket (taken, also on error) that it made.  It is
 * the one as soon as a request looks nonce up in the root, by the thread id of that request: so
 * the kernel's words are compared with the kernel's words, whatever namespace anybody lives in.
 * ERR_BUSY: there is one; ERR_REFUSED: of another user, or dead; ERR_NOMEM.
 */
enum err poke_connect(struct poke *p, int take_fd, char nonce[POKE_NONCE_TEXT]) MUST_USE;
struct poke_counts {
	bool connected; /* and recognised */
	uint64_t told, failed, dropped;
};
void poke_counts(struct poke *p, struct poke_counts *ret);

/* Whether events are yet to be given; under the host's lock none come meanwhile.  Accepts NULL. */
bool poke_is_busy(struct poke *p);

/* For poked.c. */
/* Whether the request comes from the process.  p may be NULL. */
bool poke_is(struct poke *p, fuse_req_t req);
/* Whether this lookup in the root is a process making itself known; it is answered like others. */
void poke_meet(struct poke *p, fuse_req_t req, const char *name);
struct poke_current { /* the order that the process has in hand; kind 0: none */
	struct pokes_order o;
	bool stub; /* what goes is a directory that lives on elsewhere: it is played by a stub */
	struct known grown; /* MODIFY of this detached node; or zeros */
	unsigned tries_left; /* for that */
};
void poke_current(struct poke *p, struct poke_current *ret);
/* The processes of daemons that crashed, if they are still at an order, are known as such, too.
 * ERR_FULL. */
enum err poke_revive(struct poke *p) MUST_USE;

#endif
