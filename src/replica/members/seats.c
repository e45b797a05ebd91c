// SPDX-License-Identifier: MIT
/*
 * seats.c - what one roster record changes, and who may say it
 *
 * These are all the rules about roles; the order in which records come is members/roster's.
 *
 * I1  the founding record, the first, makes its subject admin; from then on there is an admin
 */
#include "replica/members/seats.h"

static bool by_admin(const struct seats *s, const struct seats_act *a)
{
	return s->at[a->author].role == ROLE_ADMIN;
}

/* Whether taking away subject's role would leave no admin. */
static bool last_admin(const struct seats *s, uint32_t subject)
{
	return s->at[subject].role == ROLE_ADMIN && s->admins == 1;
}

/* A device can choose where its own record sorts: so its leaving undoes nothing that others say. */
static enum role role_for_others(const struct seat *seat)
{
	return seat->role != ROLE_NONE ? seat->role : seat->left;
}

/* STORED(0.1.0): the first release counts former members too, and all members must judge an
 * admission alike. */
static bool has_place_for(const struct seats *s, const struct seat *seat)
{
	if (s->has_owner || (s->needed & RULE_LARGE_ROSTER))
		return seat->role != ROLE_NONE || s->present < MEMBERS_MAX;
	return seat->ever || s->members < MEMBERS_MAX;
}

bool seats_allowed(const struct seats *s, const struct seats_act *a)
{
	const struct seat *seat = &s->at[a->subject];
	const enum role role = a->author == a->subject ? seat->role : role_for_others(seat);

	if (seat->is_owner && a->m->kind >= MEMBER_ROLE && a->m->kind <= MEMBER_RETIRE)
		return false;
	if (s->has_owner && a->m->kind == MEMBER_ROLE && seat->role == ROLE_NONE)
		return false;
	switch (a->m->kind) {
	case MEMBER_FOUND:
		return s->members == 0;
	case MEMBER_ADD:
		return by_admin(s, a) && has_place_for(s, seat);
	case MEMBER_ROLE:
		return by_admin(s, a) && role != ROLE_NONE &&
		       (a->m->role == ROLE_ADMIN || !last_admin(s, a->subject)); /* I1 */
	case MEMBER_REMOVE:
		return by_admin(s, a) && role != ROLE_NONE && !last_admin(s, a->subject);
	case MEMBER_RETIRE:
		return (by_admin(s, a) || a->author == a->subject) && role != ROLE_NONE &&
		       !last_admin(s, a->subject);
	case MEMBER_KEYS:
		return by_admin(s, a);
	case MEMBER_ADDR:
		return seat->role != ROLE_NONE;
	case MEMBER_RENAME:
		return seat->role != ROLE_NONE && a->m->name.len &&
		       seat->renames < SEATS_RENAMES_MAX;
	case MEMBER_RULES: /* a writer can mark its records as it likes, so it gains nothing here */
		return a->m->has_rules && seat->role != ROLE_NONE &&
		       (a->author == a->subject || s->at[a->author].role >= ROLE_WRITER);
	case MEMBER_ALLOW:
		return a->m->has_rules && by_admin(s, a);
	case MEMBER_NEEDS:
		return a->m->has_rules && s->at[a->author].role >= ROLE_WRITER;
	case MEMBER_KEEP: /* on its word others give up contents, so it could destroy them */
		return seat->role >= ROLE_WRITER;
	case MEMBER_COPIES:
		return by_admin(s, a);
	case MEMBER_HELPER_KEEP:
		return by_admin(s, a) && seat->role == ROLE_HELPER;
	case MEMBER_ACCEPT: /* also what one had written who is no member any more */
	case MEMBER_REJECT: /* whoever made a mass change must not be the one to wave it through */
		return s->at[a->author].role >= ROLE_WRITER && a->author != a->subject &&
		       (a->m->kind == MEMBER_ACCEPT || by_admin(s, a) ? seat->ever
								      : role != ROLE_NONE);
	default:
		return false;
	}
}

bool seats_limits(const struct seats *s, const struct seats_act *a)
{
	const enum role role = role_for_others(&s->at[a->subject]);

	switch (a->m->kind) {
	case MEMBER_REMOVE:
	case MEMBER_RETIRE:
		return true;
	case MEMBER_REJECT: /* of one that was put out it only says that an admin has looked */
		return role != ROLE_NONE;
	case MEMBER_ROLE:
		return a->m->role < ROLE_WRITER && role >= ROLE_WRITER;
	default:
		return false;
	}
}

bool seats_vouches(const struct seats *s, const struct seats_act *a)
{
	return s->at[a->author].role >= ROLE_WRITER;
}

static void set_role(struct seats *s, uint32_t device, enum role role)
{
	struct seat *seat = &s->at[device];

	if (role == ROLE_ADMIN && seat->role != ROLE_ADMIN)
		seat->admin_since = ++s->appointments;
	s->admins -= seat->role == ROLE_ADMIN;
	s->admins += role == ROLE_ADMIN;
	s->present -= seat->role != ROLE_NONE;
	s->present += role != ROLE_NONE;
	seat->role = role;
}

void seats_name(struct seats *s, uint32_t device, uint32_t number)
{
	struct seat *seat = &s->at[device];

	s->members += !seat->ever;
	seat->ever = true;
	seat->left = ROLE_NONE;
	seat->named = number;
	seat->renamed = SEATS_NONE;
	seat->renames = 0;
	seat->rules = 0;
}

/* A second ADD of a present member says no more than its keys. */
static void join(struct seats *s, const struct seats_act *a, uint32_t number)
{
	if (s->at[a->subject].role != ROLE_NONE)
		return;
	seats_name(s, a->subject, number);
	set_role(s, a->subject, a->m->kind == MEMBER_FOUND ? ROLE_ADMIN : (enum role)a->m->role);
}

bool seats_apply(struct seats *s, const struct seats_act *a, uint32_t number)
{
	if (!seats_allowed(s, a))
		return false;
	switch (a->m->kind) {
	case MEMBER_FOUND:
	case MEMBER_ADD:
		join(s, a, number);
		return true;
	case MEMBER_ROLE:
		if (s->at[a->subject].left != ROLE_NONE)
			s->at[a->subject].left = (enum role)a->m->role;
		else
			set_role(s, a->subject, (enum role)a->m->role);
		return true;
	case MEMBER_REMOVE:
	case MEMBER_RETIRE:
		s->at[a->subject].left =
			a->author == a->subject ? s->at[a->subject].role : ROLE_NONE;
		set_role(s, a->subject, ROLE_NONE);
		return true;
	case MEMBER_ADDR:
		s->at[a->subject].addr = number;
		return true;
	case MEMBER_RENAME:
		s->at[a->subject].renamed = number;
		s->at[a->subject].renames++;
		return true;
	case MEMBER_RULES:
		s->at[a->subject].rules = a->m->rules;
		return true;
	case MEMBER_ALLOW:
		s->forbidden = RULES_MASK & ~a->m->rules;
		return true;
	case MEMBER_NEEDS: /* admissions must not depend on the word of a mere writer */
		s->needed |= a->m->rules & (by_admin(s, a) ? RULES_MASK : ~RULE_LARGE_ROSTER);
		return true;
	default:
		return true;
	}
}

struct seats_outcome seats_take(struct seats *s, const struct seats_act *a, uint32_t number)
{
	const bool limits = seats_limits(s, a), vouches = seats_vouches(s, a);
	const bool of_admin = s->at[a->subject].role == ROLE_ADMIN;
	struct seats_outcome outcome = {.by_admin = by_admin(s, a)};

	outcome.counts = seats_apply(s, a, number);
	outcome.limits = outcome.counts && limits;
	outcome.vouches = outcome.limits && vouches;
	outcome.demotes_admin = of_admin && s->at[a->subject].role != ROLE_ADMIN;
	return outcome;
}

enum err seats_key_box(uint32_t epoch, const uint8_t key[KEY_LEN], const struct device_id *to,
		       const uint8_t seed[32], struct wr *w)
{
	struct folder_keys k = {.count = 1, .at[0].epoch = epoch};
	uint8_t room[64];
	struct wr plain = {.at = room, .room = sizeof(room)};

	memcpy(k.at[0].key, key, KEY_LEN);
	folder_keys_encode(&plain, &k);
	enum err e = seal_box(w, to, wr_view(&plain), seed);
	explicit_bzero(&k.at[0], sizeof(k.at[0]));
	explicit_bzero(room, sizeof(room));
	return e;
}

bool seats_key_open(const struct sign_pair *mine, struct bytes box, uint32_t epoch,
		    uint8_t ret[KEY_LEN])
{
	uint8_t plain[MEMBER_BOX_MAX];
	struct folder_keys k;
	bool found = false;

	assert(box.len <= MEMBER_BOX_MAX); /* no record with a longer one is decoded */
	if (seal_box_open(mine, box, plain))
		return false;
	if (folder_keys_decode((struct bytes){plain, box.len - BOX_OVERHEAD}, &k))
		k.count = 0;
	for (uint32_t n = 0; n < k.count && !found; n++) {
		found = k.at[n].epoch == epoch;
		if (found)
			memcpy(ret, k.at[n].key, KEY_LEN);
	}
	explicit_bzero(plain, sizeof(plain));
	explicit_bzero(&k, sizeof(k));
	return found;
}
