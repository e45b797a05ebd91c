/* SPDX-License-Identifier: MIT */
/*
 * admit.h - how devices come into a folder: invitations given out, used, and asked for; admins'
 * acts
 *
 * Rows: STATE_INVITATION token hash -> secret, role, expiry, more uses: invitations of this device
 */
#ifndef ADMIT_H
#define ADMIT_H

#include "replica/members/roster_people.h"
#include "replica/members/roster_warning.h"
#include "replica/oplog/spread.h"

/* Remember an invitation, or revoke those that are not in the roster (EV_INVITE).  ERR_REFUSED:
 * only admins invite. */
enum err admit_invite(struct step *s, struct roster *r, const struct people *people,
		      const struct device_id *self, struct event *ev) MUST_USE;
/* Return true if an invitation of this device is not used up, revoked or expired. */
bool admit_has_open_invitation(struct kv *kv, const struct roster *r, const struct people *people,
			       int64_t wall_ms);
/* Append the secret of each such invitation, except offers and those for admins. */
void admit_list_open(struct kv *kv, const struct roster *r, const struct people *people,
		     int64_t wall_ms, struct wr *list);
/* Find such an invitation that is not in the roster, and make its record. */
bool admit_find_unrecorded(struct step *s, const struct roster *r, const struct people *people,
			   struct people_record *ret);
/* Get the secret of an invitation that this device has issued and not revoked. */
bool admit_find_secret(struct kv *kv, const struct hash *token, uint8_t ret[KEY_LEN]);
/* The record that makes the key of a recovery sheet an admin, to be added by the caller.
 * ERR_REFUSED; ERR_EXIST: that key is or was a member's; ERR_FULL; those of seal_box(). */
enum err admit_sheet(struct step *s, struct roster *r, const struct device_id *sheet,
		     struct wr *record) MUST_USE;
/* Append the record that gives a warning's device its role again, to be added by the caller.
 * applied is borrowed.  ERR_REFUSED, ERR_FULL, and those of seal_box(). */
enum err admit_again(struct step *s, struct roster *r, const struct roster_warning *warning,
		     const struct vector *applied, struct wr *record) MUST_USE;
struct admit_history { /* of the inviter */
	const struct vector *applied; /* the newcomer takes this much without asking; borrowed */
	uint32_t needed_rules; /* the tree rules on which it depends */
	struct people *people;
	bool is_admin;
};
/* Somebody asks to join (EV_JOIN): a roster record in *record (to be added by the caller), or a
 * refusal has been sent and ERR_REFUSED comes back.  ERR_VERSION: the same, because the joiner
 * is too old or lacks a needed rule; its invitation stays valid.  ERR_EXIST: it is a member
 * already. */
enum err admit_join(struct step *s, struct roster *r, struct peer *from, const struct event *ev,
		    const struct admit_history *history, struct wr *record) MUST_USE;
/* Ask to be let in.  Without to->we_join, the peer is not the issuer, and gets a signature. */
enum err admit_ask(struct step *s, const struct peer *to, const struct device_id *self,
		   const char *name) MUST_USE;
/* An admin's standing duty, whoever changed the roster: a key that is not exposed, and every key to
 * every member who may read; and any member's, a key that no admin has to the admins.  admit_key()
 * appends the next record to that end, to be added by the caller.  ERR_NOENT: nothing is due;
 * ERR_FULL: no room for a new key; ERR_NOMEM, and those of seal_box(). */
bool admit_keys_due(struct roster *r, const struct device_id *self);
enum err admit_key(struct step *s, struct roster *r, const struct device_id *self,
		   struct wr *record) MUST_USE;
/* Replay of J_TOKEN. */
enum err admit_replay(struct step *s, struct bytes body) MUST_USE;
/* The founding record of a new folder, whose hash is the folder's id, and the record that holds its
 * first key for the founder. */
struct admit_seed {
	struct rng *rng;
	int64_t wall_ms;
};
struct admit_founding {
	struct wr record, keys; /* the caller's to free, on error too */
	struct folder_id folder;
};
enum err admit_found(const struct sign_pair *device, struct bytes device_name,
		     struct bytes folder_name, const struct admit_seed *seed,
		     struct admit_founding *ret) MUST_USE;

#endif
