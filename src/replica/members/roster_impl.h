/* SPDX-License-Identifier: MIT */
/* roster_impl.h - the inside of a roster, for the files roster*.c alone */
#ifndef ROSTER_IMPL_H
#define ROSTER_IMPL_H

#include "base/hashtable.h"
#include "base/map.h"
#include "replica/db/schema.h"
#include "replica/members/grants.h"
#include "replica/members/owner_rule.h"
#include "replica/members/roster.h"
#include "replica/members/seats.h"

#define ROSTER_OPENED 32 /* boxes whose keys are kept at hand */

static_assert(ROSTER_ADDR_MAX > MEMBER_TEXT_MAX, "an address and its NUL");

struct void_facts { /* of one record: see roster_void.c */
	uint32_t previous; /* ROSTER_VOID_EACH() */
	bool was_accepted; /* it is a void grant that an older release has accepted */
	bool follows_grant, voids_grant; /* while one grant is examined */
	/* These depend only on the ancestors, and are computed when they are needed. */
	bool knows_roles;
	enum role author_before, subject_before;
	uint32_t settled_by; /* roster_undo.c: a descendant that has undone it, or 0 */
};

struct voids { /* see roster_void.c */
	struct grant_record *grants; /* by record number */
	uint32_t *last; /* by device number: ROSTER_VOID_EACH() */
	uint32_t records_judged, devices_judged;
	bool may_have_suspects; /* if not, roster_undo.c has nothing to do */
};

struct record_held {
	struct hash hash;
	uint8_t *raw; /* owned */
	size_t len;
	struct member_record m; /* points into raw */
	uint32_t author, subject; /* device numbers */
	uint32_t parents[MEMBER_PARENTS_MAX];
	/* Its children are a list, by numbers of child * MEMBER_PARENTS_MAX + which parent of that
	 * it is; SEATS_NONE: the end, or none, so that it is a head. */
	uint32_t child, next[MEMBER_PARENTS_MAX];
	bool counts; /* its author had the right to say it */
	bool limits; /* and it limits what is accepted of its subject */
	bool vouches; /* and its vector counts for the bundles of others */
	bool author_is_admin; /* at its place in the order */
	bool demotes_admin; /* it ends its subject's admin role */
	uint32_t role_of; /* the last device for which roster_role_at() was asked; or SEATS_NONE */
	enum role role; /* the answer, which depends only on the ancestors */
	uint32_t own_key; /* of an epoch's first record: the one by which an admin gave this device
			     the key; 0: not known */
	/* Of one with a box, worked out when it is asked for. */
	bool judged, by_admin;
	bool traced;
	uint32_t maker; /* the device that gave its epoch's key first; SEATS_NONE: no admin did */
	bool tried, has_key; /* of one for this device; has_key also of a key link */
	uint32_t next_of_epoch; /* by arrival; SEATS_NONE: the end */
	/* Of a key link that has opened. */
	bool is_false; /* its key differs from the one that this device had */
	uint8_t masked_key[KEY_LEN];
	struct void_facts voids;
};

struct epoch_records { /* the list of the records that name one epoch */
	uint32_t epoch;
	uint32_t first, last;
};

struct roster {
	struct kv *kv;
	struct folder_id folder;
	struct sign_pair device;
	struct record_held *at;
	uint32_t count, room, heads;
	struct map *by_hash; /* -> number u32 */
	struct hashtable by_device; /* of struct numbered_device */
	uint64_t hash_seed;
	uint32_t devices, devices_room;
	struct seats now, other; /* other: of a part, for one question */
	uint32_t other_of; /* if that was a record with its ancestors; else SEATS_NONE */
	uint32_t *order; /* of all records, the one order */
	uint32_t *part_order; /* of the records of other */
	bool is_stale; /* now lacks the last records; only while records are added */
	struct ancestry ancestry;
	struct owner_rule rule;
	/* The records that count and carry a vector, in the one order.  An admission is left out if
	 * the next one's vector covers its own, so neither list grows with the number of members.
	 */
	uint32_t *decisions, decisions_count;
	uint32_t *admissions, admissions_count;
	uint32_t *missing, *ready; /* while ordering: parents not yet taken; a heap */
	bool *part; /* while ordering: the records that take part */
	struct roster_member *members; /* by first appearance in the one order; room: of devices */
	uint32_t *member_of; /* device number -> place in members */
	struct cards cards; /* of present members */
	struct epoch_records *epochs; /* in order of arrival; room: of records */
	uint32_t epochs_count;
	struct map *by_epoch; /* -> place in epochs, u32 */
	uint32_t *holds; /* device number -> the last epoch that it was found to hold */
	struct voids voids;
	bool links_tried; /* no key and no key link has come since */
	/* Worked out when they are asked for; until a record comes. */
	uint32_t head, head_writing; /* SEATS_NONE: not known */
	bool digest_known;
	struct hash digest;
	bool lacking_known;
	uint32_t lacking; /* roster_rules_lacking() */
	/* Keys stand nowhere else: this memory does not move, and can be kept from the disk. */
	struct opened {
		uint32_t record; /* 0: none, as the founding one has no box */
		uint8_t key[KEY_LEN];
	} opened[ROSTER_OPENED];
	uint32_t opened_count;
};
#define ROSTER_SELF 0 /* this device's number: the first that was given */

static inline uint32_t epoch_of(const struct record_held *h)
{
	return h->m.kind == MEMBER_ADD ? ROSTER_FIRST_EPOCH : h->m.epoch;
}

/* roster_ask.c */
/* The same as roster_limit(), as if the record with this number set no limit.  While this
 * device is not a member, void grants do not limit its own logs either. */
uint64_t roster_limit_except(struct roster *r, const struct device_id *d, const struct hash *born,
			     uint64_t inc, uint32_t record);

/* roster.c */
struct epoch_records *roster_find_epoch(const struct roster *r, uint32_t epoch); /* or NULL */
uint32_t roster_number(const struct map *m, const uint8_t id[32]); /* SEATS_NONE: unknown */
uint32_t roster_device(const struct roster *r, const struct device_id *d);
enum err roster_number_device(struct roster *r, const struct device_id *d, uint32_t *ret) MUST_USE;
void roster_describe_member(struct roster *r, uint32_t device, const struct device_id *id);
void roster_part(struct roster *r, const uint32_t *of, uint32_t count); /* and their ancestors */
void roster_work_out(struct roster *r, struct seats *s, bool whole); /* of part */
/* Return the role of a record's author by its ancestors; after an OWNER record, the highest one. */
enum role roster_author_role(struct roster *r, const struct record_held *h);
/* Return the device that has been an admin for longest, or SEATS_NONE.  It is no recovery key. */
uint32_t roster_find_senior(const struct roster *r);
/* Return a member that has not stated RULE_OWNER_KEY, or SEATS_NONE. */
uint32_t roster_find_without_owner_rule(const struct roster *r, const struct seats *s);
void roster_text_copy(char *to, struct bytes from); /* the decoder saw to its length */
/* roster_quota.c */
bool roster_has_room_for(const struct roster *r, uint8_t kind); /* a record of this device */
/* roster_ask.c */
const struct seat *roster_seat_at(struct roster *r, uint32_t record, uint32_t device);

#endif
