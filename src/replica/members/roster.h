/* SPDX-License-Identifier: MIT */
/*
 * roster.h - who is in the folder, in which role: the signed records of admins, and what they add
 * up to
 *
 * Records form a graph by their parents.  What they mean is a pure function of the set held: they
 * are taken in one order (parents first, among the ready ones by the hash), each judged by the
 * roles at that moment; what its author had no right to say is kept and skipped.
 */
#ifndef ROSTER_H
#define ROSTER_H

#include "codec/member.h"
#include "replica/db/kv.h"
#include "replica/members/cards.h"

#define ROSTER_ADDR_MAX 256
#define ROSTER_FIRST_EPOCH 1 /* of the key that a folder is founded with */
/* As the token of an admission, where a hash belongs: the key is on paper, and no device. */
#define ROSTER_SHEET ((struct hash){"recovery sheet"})

struct roster;
struct roster_member {
	struct device_id device;
	enum role role; /* ROLE_NONE: removed or retired */
	enum role left; /* that it had, if it retired by its own word and nobody has put it out
			   since */
	bool sheet; /* nobody waits for it */
	uint32_t rules; /* the tree rules that it supports, as far as the roster says */
	char name[MEMBER_NAME_MAX + 1]; /* the display name */
	char joined_as[MEMBER_NAME_MAX + 1]; /* the name in its latest admission */
	char addr[ROSTER_ADDR_MAX]; /* from its card or its address record, whichever is newer */
};

/* Rows TABLE_ROSTER in kv: number (order of arrival) -> record.  NULL: no memory. */
struct roster *roster_new(struct kv *kv, const struct folder_id *folder,
			  const struct sign_pair *device);
void roster_free(struct roster *r);
enum err roster_load(struct roster *r) MUST_USE; /* from rows, after a start */
/* Take one record (bytes copied).  *fresh: it was not held before.  ERR_MALFORMED, ERR_FORGED: the
 * sender lies; ERR_AGAIN: a parent is missing; ERR_NOMEM. */
enum err roster_add(struct roster *r, struct bytes record, bool *fresh) MUST_USE;
/* All records, parents first: i from 0; false at the end.  Borrowed until the next add. */
bool roster_record(struct roster *r, uint32_t i, struct bytes *ret);
uint32_t roster_records(const struct roster *r); /* their number */
/* Append at most max hashes (more than 32) that outline the roster: its newest heads, and records
 * at doubling distances from the last.  Whoever has one of these also has its ancestors. */
void roster_outline(const struct roster *r, uint32_t max, struct wr *w);
/* Return for each record of roster_record() whether it is among hashes, or an ancestor of one.  The
 * array is valid until the next query other than roster_record().  *all_held: no hash is unknown.
 */
const bool *roster_ancestors(struct roster *r, struct bytes hashes, bool *all_held);
/* The records that count, in the one order, with their hashes; *k from 0.  NULL: no more. */
const struct member_record *roster_next_said(const struct roster *r, uint32_t *k,
					     struct hash *hash);
void roster_digest(struct roster *r, struct hash *ret); /* of the set of heads */
/* Return the number of records that this roster had when that was its digest, or 0. */
uint32_t roster_count_at_digest(const struct roster *r, const struct hash *digest);
/* Return the next revocation that counts, from the record with the index *at on; or NULL. */
const struct member_record *roster_next_revocation(const struct roster *r, uint32_t *at);
/* What this device's bundles name: the last record about it, in the one order, by which it has its
 * present role and which knows of all that limits it; if there is none, the last of all.  By the
 * ancestors of another head it might be no member yet. */
void roster_head(struct roster *r, struct hash *ret);
/* The last by which this device may write: what the rest is published under when it may no more. */
void roster_head_writing(struct roster *r, struct hash *ret);
bool roster_has(const struct roster *r, const struct hash *record);
/* The role of a device by the records that head (a record held) and its ancestors are: what the
 * author of a bundle had when it named that head.  Asked again of the same head it costs nothing.
 */
enum role roster_role_at(struct roster *r, const struct hash *head, const struct device_id *d);
enum role roster_role(const struct roster *r, const struct device_id *d); /* now */
const struct roster_member *roster_find(const struct roster *r, const struct device_id *d);
uint32_t roster_count(const struct roster *r); /* members ever, removed ones too */
const struct roster_member *roster_at(const struct roster *r, uint32_t i);
/*
 * How many bundles of an incarnation of device d the roster accepts; UINT64_MAX: all.  born: the
 * head that its first bundle names.  A record that removes, retires or rejects the device, or takes
 * its right to write, limits every incarnation that began without knowing of it to what the
 * record's author had applied: so one that comes back begins a new incarnation, and nothing that
 * it wrote unseen is accepted as if nothing had happened.
 */
uint64_t roster_limit(struct roster *r, const struct device_id *d, const struct hash *born,
		      uint64_t inc);
/* The same, but for what the device has said itself: it may say another thing elsewhere. */
uint64_t roster_limit_by_others(struct roster *r, const struct device_id *d,
				const struct hash *born, uint64_t inc);
/* The same as if the device had never been retired.  A rejection counts even after a removal. */
uint64_t roster_limit_without_retirement(struct roster *r, const struct device_id *d,
					 const struct hash *born, uint64_t inc);
/*
 * The same as roster_limit(), for the tree of this device.  While this device is removed, that
 * removal does not limit its own logs: its user must be able to copy the unsent work out.  It gets
 * no changes then, so its tree need not agree with the members'.  The limit applies when it joins
 * again.
 */
uint64_t roster_limit_here(struct roster *r, const struct device_id *d, const struct hash *born,
			   uint64_t inc);
/* Return true if a rejection of a device concerns the incarnations that began at the head born. */
bool roster_rejected_since(struct roster *r, const struct device_id *d, const struct hash *born);
/* What is vouched for: the vectors of such records, and of those that accept what a brake held;
 * with welcome also those of admissions: a new member begins with what the members had.  One after
 * another, *k from 0; NULL: no more.  of: whose bundles are asked about, or NULL; what that device
 * says itself is then passed over, but for admissions. */
const struct vector *roster_grant(const struct roster *r, uint32_t *k, bool welcome,
				  const struct device_id *of);
/* Whether held has all that the records which limit somebody vouch for: of such devices nothing
 * else that counts is to come. */
bool roster_covered(const struct roster *r, const struct vector *held);
/* Whether the last record that limits a device is a rejection: somebody has decided. */
bool roster_rejected(const struct roster *r, const struct device_id *d);
/* Return true if an admin has ever made a device a keeper as a helper, even in a record that a
 * concurrent one has invalidated since. */
bool roster_was_keeping_helper(struct roster *r, const struct device_id *d);
bool roster_name(const struct roster *r, char name[MEMBER_NAME_MAX + 1]); /* the folder's */
/* How many ADD records used an invitation's token (hash of its secret); *gone (may be NULL): one
 * who came in by it is a member no more. */
uint32_t roster_token_uses(const struct roster *r, const struct hash *token, bool *gone);
/* Return true if this device's latest admission used an invitation's token. */
bool roster_was_admitted_by(const struct roster *r, const struct hash *token);
/* Append a new record by this device, signed, with the present heads as parents, to w.  It is not
 * taken yet: roster_add() it.  m: kind, subject, role, epoch, name, text, box, token, vec.
 * ERR_REFUSED; ERR_FULL: there are too many members, or see roster_quota.c. */
enum err roster_write(struct roster *r, const struct member_record *m, int64_t wall_ms,
		      struct wr *w) MUST_USE;

/* ---- limits on writing: roster_quota.c ---- */

/* The first release took this many records in all. */
#define ROSTER_OLD_MAX 12288
/* A record uses one unit of its author's quota, and another for each full ROSTER_QUOTA_BYTES. */
#define ROSTER_QUOTA 16384
#define ROSTER_QUOTA_BYTES 1024
#define ROSTER_QUOTA_RESERVE 1024 /* units that are kept for essential records */

/* Return true if the roster has reached a limit of the first release. */
bool roster_is_large(const struct roster *r);

/* Return how many more records this device may write that the folder could do without. */
uint32_t roster_spare(const struct roster *r);

/*
 * Return true if a record must not be taken from this sender: it is new, and its author is the
 * sender and has used up its quota.  sender is NULL for a device that is not a member, which may
 * not relay such a record of any author.
 */
bool roster_exceeds_quota(const struct roster *r, struct bytes record,
			  const struct device_id *sender);

/* ---- addresses: roster_addresses.c ---- */

const struct cards *roster_cards(const struct roster *r);

/*
 * Take a card that came in a session, if it is newer than the one that is held (*fresh).  Returns
 * ERR_AGAIN if its device is not a member, ERR_MALFORMED, ERR_FORGED or ERR_NOMEM.
 */
enum err roster_add_card(struct roster *r, struct bytes raw, uint64_t session,
			 bool *fresh) MUST_USE;

/* Replace this device's card.  Returns ERR_REFUSED if it is not a member, or ERR_NOMEM. */
enum err roster_issue_card(struct roster *r, struct bytes addresses, int64_t wall_ms) MUST_USE;

/* Return true if this device should put its addresses into a record. */
bool roster_needs_address_record(const struct roster *r);

/* ---- names: roster_names.c ---- */

/*
 * Copy the name that conflict copies of a device carry: the one under which it was admitted,
 * according to the record head and its ancestors.  If head is not held, use the device's first
 * admission.  Returns false if the device never was a member.
 */
bool roster_admitted_name(struct roster *r, const struct hash *head, const struct device_id *d,
			  char name[MEMBER_NAME_MAX + 1]);

/* Return true if a device has joined more than once, and so may have started with a new store. */
bool roster_has_rejoined(const struct roster *r, const struct device_id *d);

/* Return true if a device has had this name at any time since its latest admission. */
bool roster_was_named(const struct roster *r, const struct device_id *d, const char *name);

/* ---- tree rules: roster_rules.c ---- */

/* Return true if a member shows the tree.  Helpers, recovery keys and former members do not. */
bool roster_has_tree(const struct roster_member *m);

/* Return the rules that at least one member lacks, including those that no version has yet. */
uint32_t roster_rules_lacking(struct roster *r);

/* Return the rules of the last statement about a device, even one that does not count, or 0. */
uint32_t roster_rules_last_stated(const struct roster *r, const struct device_id *device);

/* Return the rules that the admins allow: RULES_MASK, or none in a compatible folder. */
uint32_t roster_rules_allowed(const struct roster *r);

/* Return the rules on which a writer has found the history to depend. */
uint32_t roster_rules_needed(const struct roster *r);

/* Return the rules that are allowed and that no member lacks. */
uint32_t roster_rules_active(struct roster *r);

/* ---- removal notices: roster_removal.c ---- */

enum removal { REMOVAL_NONE, REMOVAL_REVOKED, REMOVAL_RETIRED };

/*
 * Append a whole message that proves to a former member that it was removed.  Returns ERR_NOENT if
 * the device is a member or never was one, or ERR_NOMEM.
 */
enum err roster_removal_notice(struct roster *r, const struct device_id *d, struct wr *w) MUST_USE;

/* Return true if a message has the form of a removal notice.  It verifies nothing. */
bool roster_is_removal_notice(struct bytes message);

/*
 * Tell whether this device was removed, according to the roster or else to a notice, which may be
 * empty.  The notice is untrusted: one that proves nothing gives REMOVAL_NONE.
 */
enum removal roster_own_removal(const struct roster *r, struct bytes notice);

/* ---- keys: roster_keys.c ---- */

/* The key of an epoch; false: this device was not given it.  An admin's stays the same. */
bool roster_key(struct roster *r, uint32_t epoch, uint8_t ret[KEY_LEN]);
/* Return true if a device may read, and the roster shows that it has the key of an epoch. */
bool roster_holds_key(struct roster *r, const struct device_id *device, uint32_t epoch);
void roster_secrets(const struct roster *r, void (*show)(const void *at, size_t len));
/* Whether a device that is no member holds that epoch's key. */
bool roster_exposed(struct roster *r, uint32_t epoch);
/* What this device seals under: the epoch given last that is not exposed; if all are, the one given
 * last.  0: it has no key. */
uint32_t roster_epoch(struct roster *r);
bool roster_epoch_used(const struct roster *r, uint32_t epoch); /* or is reserved */
/* A key that this device holds and ought to give to a member, or to a key link, which is a subject
 * but no device; false: there is none. */
bool roster_key_owed(struct roster *r, struct device_id *to, uint32_t *epoch);
/* Append a box with the key of an epoch for such a subject.  seed is fresh random bytes.  Returns
 * ERR_NOENT if this device lacks the key, and the errors of seal_box(). */
enum err roster_key_box(struct roster *r, uint32_t epoch, const struct device_id *to,
			const uint8_t seed[32], struct wr *w) MUST_USE;

#endif
