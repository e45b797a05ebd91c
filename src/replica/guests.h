/* SPDX-License-Identifier: MIT */
/*
 * guests.h - which directories are shared with guests
 *
 * A guest is no member of the original folder.  He gets a folder of his own, and the inviting
 * computer keeps it equal to one directory.  A share is recorded in hidden extended attributes of
 * the original's root (peerfs-merge(7), GUESTS), so that every member can show it.  The record
 * names the directory by its inode, so it follows renames and outlives a removal.
 *
 * I1  Each decision has a key of its own, so that a concurrent change never undoes a revocation.
 * I2  Any writer can forge a record.  It may therefore stop an exchange, but only the inviting
 *     computer's local state starts one.
 */
#ifndef PEERFS_GUESTS_H
#define PEERFS_GUESTS_H

#include "replica/node.h"

#define GUESTS_KEY_MAX 48
#define GUESTS_NOTICE_NAME "SHARED-WITH-GUESTS.txt" /* tells colleagues, and never crosses */
/* Before a guest's change replaces a .gitignore, its text is stored under a key with this prefix.
 * The exchanges of other guests go on obeying it.  It is removed with his share. */
#define GUESTS_RULES_PREFIX "peerfs.guest-rules."
/* A path that an admin has released for a guest is the value of a key with this prefix. */
#define GUESTS_RELEASE_PREFIX "peerfs.guest-release."

/* The value of GUEST_KEY_RETIRING that sets gives_up_unsent. */
#define GUESTS_GIVE_UP_UNSENT "2"

enum guest_key {
	GUEST_KEY_TERMS,
	GUEST_KEY_UNTIL,
	GUEST_KEY_REVOKED,
	GUEST_KEY_RETIRING,
	GUEST_KEYS
};

struct guest_share {
	struct folder_id folder; /* the guest's */
	struct device_id computer; /* that runs the exchange */
	struct inode_id dir;
	bool is_reader;
	char guest[MEMBER_NAME_MAX + 1]; /* "" until he is known */
	char folder_name[MEMBER_NAME_MAX + 1];
	/* The rest is stored under the other keys. */
	int64_t until_ms; /* the last moment of access, or 0 for no end */
	bool is_revoked, is_retiring;
	bool gives_up_unsent; /* The retirement need not wait for an absent computer of the guest.
			       */
};

struct guests {
	struct guest_share *at;
	uint32_t count, room;
};
#define auto_guests __attribute__((cleanup(guests_fini))) struct guests

enum guest_state {
	GUEST_ACTIVE,
	GUEST_ENDED, /* his last day has passed */
	GUEST_REVOKED,
	GUEST_RETIRING, /* his remaining changes are to be brought in */
	GUEST_LOST, /* the inviting computer can no longer write to the original */
	GUEST_STATES
};

enum guest_contact {
	GUEST_ABSENT,
	GUEST_SENDING, /* It is connected, and may have changes that this computer lacks. */
	GUEST_RELAYED, /* It is connected to another member, which passes its changes on. */
	GUEST_HEARD, /* It is connected, and this computer has applied all its changes. */
};

struct guest_member { /* another device that is or was a member of the guest's folder */
	enum role role;
	bool is_guest; /* It is one of the guest's computers. */
	enum guest_contact contact;
};

struct guest_access { /* of a device in the guest's folder */
	enum role role;
	int64_t until_ms; /* or 0 */
};

struct guest_seat { /* a member of the guest's folder, other than the inviting computer */
	struct guest_access access;
	bool is_guest; /* It is one of the guest's computers. */
	bool is_own_writer; /* It is a computer of the inviter's user that can write to the
			       original. */
};

/* A roster takes no date that has passed, so a guest whose last day is over gets this much more. */
constexpr int64_t GUESTS_SOON_MS = 5000;

void guests_key(const struct folder_id *folder, enum guest_key key, char ret[GUESTS_KEY_MAX]);

/* Write the start of the keys of a share's releases, or of its rules.  kind is one of the two
 * prefixes above. */
void guests_prefix(const struct folder_id *folder, const char *kind, char ret[GUESTS_KEY_MAX]);

/* Write or read the value of GUEST_KEY_TERMS. */
void guests_encode(const struct guest_share *share, struct wr *to);
bool guests_decode(struct bytes value, struct guest_share *ret);

/* Replace the list by all valid records.  Returns ERR_NOMEM or ERR_IO. */
enum err guests_load(struct node *n, struct guests *list) MUST_USE;
void guests_fini(struct guests *list);

/* Append each path that is released for a guest, with a NUL.  Any writer can store one, so only
 * those count whose author is an admin now.  Returns ERR_NOMEM or ERR_IO. */
enum err guests_load_releases(struct node *n, const struct folder_id *folder,
			      struct wr *to) MUST_USE;

/* Decide the state of a share.  computer_role is the inviting computer's role in the original. */
enum guest_state guests_judge(const struct guest_share *share, enum role computer_role,
			      int64_t now_ms);

/* Decide which access a member must have by the record of a share.  This revokes nobody. */
struct guest_access guests_due_access(const struct guest_share *share,
				      const struct guest_seat *seat, int64_t now_ms);

/* Return true if a member may have work of the guest that the inviting computer lacks, so that a
 * retirement must wait for it.  The member is one of the count entries in all. */
bool guests_is_awaited(const struct guest_share *share, const struct guest_member *all,
		       size_t count, const struct guest_member *member);

#endif
