// SPDX-License-Identifier: MIT
/*
 * admit.c - see admit.h
 *
 * A joiner proves that it holds the invitation's secret by a keyed hash over the session's hash, so
 * the secret itself never crosses a wire and a proof is worth nothing in another session.
 * Only the issuer has the secret.  Any other admin gets a signature instead, and checks it with the
 * public key in the invitation's roster record.
 */
#include "replica/parts/peers/admit.h"
#include "replica/db/schema.h"
#include "replica/members/roster_owner.h"
#include "replica/members/seats.h"

static void token_key(struct step_key *k, const struct hash *token)
{
	step_key_init(k, TABLE_STATE);
	step_key_u8(k, STATE_INVITATION);
	step_key_raw(k, token->b, HASH_LEN);
}

/* Body of J_TOKEN: token hash 32, secret 32, role u8, expiry u64, further uses u16, time of issue
 * u64.  STORED(0.4.0): older entries lack the last field, or the last two. */
enum err admit_replay(struct step *s, struct bytes body)
{
	struct rd r = rd_of(body);
	struct step_key k;
	struct hash token;

	rd_copy(&r, token.b, HASH_LEN);
	const size_t extra = rd_left(&r) - (KEY_LEN + 1 + 8);
	if (extra != 0 && extra != 2 && extra != 2 + 8)
		return fail(ERR_DAMAGED);
	token_key(&k, &token);
	return kv_put(s->kv, step_key_view(&k), (struct bytes){r.at, rd_left(&r)});
}

struct token {
	uint8_t secret[KEY_LEN];
	enum role role; /* ROLE_NONE: it was revoked */
	int64_t issued_ms, expires_ms;
	uint32_t uses;
};

static enum err token_decode(struct bytes row, struct token *ret)
{
	struct rd r = rd_of(row);

	rd_copy(&r, ret->secret, KEY_LEN);
	ret->role = (enum role)rd_u8(&r);
	ret->expires_ms = (int64_t)rd_u64(&r);
	ret->uses = 1u + (rd_left(&r) ? rd_u16(&r) : 0u);
	ret->issued_ms = rd_left(&r) ? (int64_t)rd_u64(&r) : 0;
	return rd_done(&r) ? ERR_OK : fail(ERR_DAMAGED);
}

static enum err token_keep(struct step *s, const struct token *t)
{
	struct hash token;
	size_t mark;

	hash_blake(BYTES_OF(t->secret), &token);
	struct wr *w = step_entry(s, J_TOKEN, &mark);
	size_t start = w->len;
	wr_raw(w, token.b, HASH_LEN);
	wr_raw(w, t->secret, KEY_LEN);
	wr_u8(w, (uint8_t)t->role);
	wr_u64(w, (uint64_t)t->expires_ms);
	wr_u16(w, (uint16_t)(t->uses - 1));
	wr_u64(w, (uint64_t)t->issued_ms);
	step_entry_end(s, mark);
	if (w->bad)
		return fail(ERR_NOMEM);
	return admit_replay(s, (struct bytes){w->at + start, w->len - start});
}

struct revoking {
	struct step *s;
	const struct roster *r;
	const struct people *people;
	const uint8_t *only; /* the secret of one invitation, or NULL for all */
	uint32_t count;
};

static enum err revoke_one(void *arg, struct bytes key, struct bytes row)
{
	struct revoking *v = arg;
	struct hash token;
	struct token t;
	enum err e = token_decode(row, &t);

	(void)key;
	hash_blake(BYTES_OF(t.secret), &token);
	if (e || t.role == ROLE_NONE || roster_token_uses(v->r, &token, NULL) >= t.uses)
		return e;
	if (roster_people_find_invitation(v->people, &token)) /* a record cancels that one */
		return ERR_OK;
	if (v->only && memcmp(v->only, t.secret, KEY_LEN) != 0)
		return ERR_OK;
	t.role = ROLE_NONE;
	v->count += v->s->wall_ms <= t.expires_ms; /* the others return if the clock goes back */
	return token_keep(v->s, &t);
}

enum err admit_invite(struct step *s, struct roster *r, const struct people *people,
		      const struct device_id *self, struct event *ev)
{
	static const uint8_t tokens[] = {TABLE_STATE, STATE_INVITATION};
	struct token t = {.role = ev->invite.role,
			  .issued_ms = s->wall_ms,
			  .expires_ms = ev->invite.expires_ms,
			  .uses = 1u + ev->invite.more};

	if (ev->invite.revoke) {
		const bool has_secret =
			memcmp(ev->invite.secret, (uint8_t[KEY_LEN]){0}, KEY_LEN) != 0;
		struct revoking v = {s, r, people, has_secret ? ev->invite.secret : NULL, 0};
		enum err e = kv_each(s->kv, BYTES_OF(tokens), revoke_one, &v);

		ev->invite.revoked = v.count;
		return e;
	}
	memcpy(t.secret, ev->invite.secret, KEY_LEN);
	return roster_role(r, self) == ROLE_ADMIN ? token_keep(s, &t) : fail(ERR_REFUSED);
}

/* Return the reason why an invitation that is not in the roster admits no device. */
static enum people_bar unrecorded_bar(const struct roster *r, const struct hash *token,
				      const struct token *t)
{
	bool gone;

	if (roster_token_uses(r, token, &gone) >= t->uses)
		return BAR_USED_UP;
	if (t->role == ROLE_NONE)
		return BAR_CANCELLED;
	return gone ? BAR_USER_REMOVED : BAR_NONE;
}

struct searching {
	const struct roster *r;
	const struct people *people;
	int64_t wall_ms;
	struct people_record *unrecorded; /* the result; NULL: any open invitation will do */
	struct wr *list; /* if it is not NULL, all open invitations go there */
};

static enum err found_open(const struct searching *s, const struct token *t)
{
	if (!s->list)
		return ERR_EXIST;
	if (t->role != ROLE_ADMIN) /* Those are never printed. */
		wr_raw(s->list, t->secret, KEY_LEN);
	return ERR_OK;
}

static enum err stop_if_open(void *arg, struct bytes key, struct bytes row)
{
	const struct searching *s = arg;
	struct hash token;
	struct token t;

	(void)key;
	if (token_decode(row, &t) || t.role == ROLE_NONE || MAX(s->wall_ms, 0) > t.expires_ms)
		return ERR_OK;
	hash_blake(BYTES_OF(t.secret), &token);
	const struct people_invitation *recorded = roster_people_find_invitation(s->people, &token);

	if (recorded && s->list && recorded->terms.is_offer)
		return ERR_OK;
	if (recorded)
		return recorded->bar == BAR_NONE && !s->unrecorded ? found_open(s, &t) : ERR_OK;
	if (unrecorded_bar(s->r, &token, &t) != BAR_NONE)
		return ERR_OK;
	if (s->unrecorded)
		*s->unrecorded = (struct people_record){.action = PEOPLE_INVITE,
							.id = token,
							.key = people_record_key(t.secret),
							.role = t.role,
							.expires_ms = t.expires_ms,
							.uses = t.uses,
							.is_late = true};
	return found_open(s, &t);
}

static bool search(struct kv *kv, struct searching *s)
{
	static const uint8_t tokens[] = {TABLE_STATE, STATE_INVITATION};

	return kv_each(kv, BYTES_OF(tokens), stop_if_open, s) == ERR_EXIST;
}

bool admit_has_open_invitation(struct kv *kv, const struct roster *r, const struct people *people,
			       int64_t wall_ms)
{
	return search(kv, &(struct searching){r, people, wall_ms, NULL, NULL});
}

void admit_list_open(struct kv *kv, const struct roster *r, const struct people *people,
		     int64_t wall_ms, struct wr *list)
{
	(void)search(kv, &(struct searching){r, people, wall_ms, NULL, list});
}

bool admit_find_unrecorded(struct step *s, const struct roster *r, const struct people *people,
			   struct people_record *ret)
{
	return search(s->kv, &(struct searching){r, people, s->wall_ms, ret, NULL});
}

static enum err refuse(struct step *s, const struct peer *to, enum refuse_code code,
		       const char *text)
{
	const struct wire_message m = {.type = WIRE_REFUSE,
				       .refuse = {(uint8_t)code, bytes_text(text)}};
	enum err e = step_send(s, to->session, &m);

	step_report(s, true, "refused a computer that asked to join: %s", text);
	return e ? e : fail(ERR_REFUSED);
}

/* Refuse a device that is too old, or would show another tree than the members. */
static enum err check_rules(struct step *s, const struct peer *joiner, enum role role,
			    const struct admit_history *history)
{
	/* The joiner prints this text, up to 127 bytes. */
	static const char text[] = "the folder needs a newer version of peerfs. Upgrade peerfs on "
				   "this computer, then join again";
	const struct wire_message m = {.type = WIRE_REFUSE,
				       .refuse = {REFUSE_VERSION, bytes_text(text)}};
	const uint32_t relevant = role == ROLE_HELPER ? RULES_OF_HELPERS : RULES_MASK;

	if (!joiner->is_too_old && !(history->needed_rules & relevant & ~joiner->features))
		return ERR_OK;
	const enum err e = step_send(s, joiner->session, &m);

	return e ? e : fail(ERR_VERSION);
}

static enum err look_up(struct kv *kv, const struct hash *token, struct token *ret)
{
	struct step_key k;
	struct bytes value;

	token_key(&k, token);
	enum err e = kv_get(kv, step_key_view(&k), &value);
	return e ? e : token_decode(value, ret);
}

bool admit_find_secret(struct kv *kv, const struct hash *token, uint8_t ret[KEY_LEN])
{
	struct token t;

	if (look_up(kv, token, &t) || t.role == ROLE_NONE)
		return false;
	memcpy(ret, t.secret, KEY_LEN);
	return true;
}

/* A box with a key that this device holds. */
static enum err box_of(struct step *s, struct roster *r, uint32_t epoch, const struct device_id *to,
		       struct wr *box)
{
	uint8_t seed[32];

	rng_bytes(s->rng, seed, sizeof(seed));
	return roster_key_box(r, epoch, to, seed, box);
}

/* With the first key, for who may read. */
static enum err write_add(struct step *s, struct roster *r, struct member_record *m,
			  struct wr *record)
{
	struct wr box = {0};
	enum err e = ERR_OK;

	m->kind = MEMBER_ADD;
	if (m->role != ROLE_HELPER)
		e = box_of(s, r, ROSTER_FIRST_EPOCH, &m->subject, &box);
	m->box = wr_view(&box);
	if (!e)
		e = roster_write(r, m, s->wall_ms, record);
	wr_fini(&box);
	return e;
}

enum err admit_sheet(struct step *s, struct roster *r, const struct device_id *sheet,
		     struct wr *record)
{
	char name[MEMBER_NAME_MAX + 1];
	struct member_record m = {.subject = *sheet, .role = ROLE_ADMIN, .token = ROSTER_SHEET};

	if (roster_find(r, sheet))
		return fail(ERR_EXIST);
	member_sheet_name(sheet, name);
	m.name = bytes_text(name);
	return write_add(s, r, &m, record);
}

enum err admit_again(struct step *s, struct roster *r, const struct roster_warning *warning,
		     const struct vector *applied, struct wr *record)
{
	struct member_record m = {
		.kind = MEMBER_ROLE, .subject = warning->device, .role = (uint8_t)warning->role};

	assert(warning->role != ROLE_NONE && warning->role >= roster_role(r, &warning->device));
	if (roster_role(r, &warning->device) != ROLE_NONE)
		return roster_write(r, &m, s->wall_ms, record);
	m.name = bytes_text(warning->name);
	if (warning->is_recovery_key)
		m.token = ROSTER_SHEET;
	m.vec = vector_ref(applied);
	const enum err e = write_add(s, r, &m, record);

	vector_unref(m.vec);
	return e;
}

/* Get the terms of this device's own invitation.  Returns ERR_NOENT unless the proof is right. */
static enum err check_proof(struct step *s, const struct peer *from, const struct wire_join *join,
			    struct token *ret)
{
	const enum err e = look_up(s->kv, &join->token, ret);
	struct hash proof;

	if (e)
		return e;
	hash_keyed(ret->secret, BYTES_OF(from->hash), &proof);
	return memcmp(&proof, &join->proof, sizeof(proof)) == 0 ? ERR_OK : ERR_NOENT;
}

/* Get the terms of another admin's invitation.  Returns ERR_NOENT unless the signature is right. */
static enum err check_signature(const struct admit_history *history, const struct peer *from,
				const struct wire_join *join, struct token *ret)
{
	if (!history->is_admin)
		return ERR_NOENT;
	const struct people_invitation *i =
		roster_people_find_invitation(history->people, &join->token);

	if (!i || i->terms.role == ROLE_ADMIN) /* those are never printed */
		return ERR_NOENT;
	/* An offer names a device, which the handshake has proved: see is_offered_to_another(). */
	if (!i->terms.is_offer &&
	    !people_record_verify(&i->terms.key, from->hash, &from->device, join->signature))
		return ERR_NOENT;
	*ret = (struct token){.role = i->terms.role,
			      .issued_ms = i->issued_ms,
			      .expires_ms = i->terms.expires_ms,
			      .uses = i->terms.uses};
	return ERR_OK;
}

static bool is_offered_to_another(const struct people *people, const struct wire_join *join)
{
	const struct people_invitation *i = roster_people_find_invitation(people, &join->token);

	return i && i->terms.is_offer && !device_equal(&i->terms.key, &join->device);
}

static enum people_bar find_bar(const struct roster *r, struct people *people,
				const struct wire_join *join, const struct token *t)
{
	/* STORED(0.4.0): an older version revokes only the row, even of a recorded invitation. */
	const bool is_recorded =
		t->role != ROLE_NONE && roster_people_find_invitation(people, &join->token);
	const enum people_bar bar = is_recorded ? BAR_NONE : unrecorded_bar(r, &join->token, t);

	if (bar != BAR_NONE)
		return bar;
	return roster_people_bar_for(people, &join->token, &join->device);
}

static enum err refuse_for(struct step *s, const struct peer *to, enum people_bar bar)
{
	static const struct {
		enum refuse_code code;
		const char *text;
	} refusals[BARS] = {
		[BAR_USED_UP] = {REFUSE_USED, "this invitation has been used"},
		[BAR_CANCELLED] = {REFUSE_REVOKED, "this invitation was revoked"},
		[BAR_USER_REMOVED] =
			{REFUSE_REVOKED,
			 "this invitation was revoked with a computer that had used it"},
		[BAR_ISSUER_DEMOTED] =
			{REFUSE_ROLE,
			 "this invitation ended when its issuer was no longer an admin"},
		[BAR_KEY_REVOKED] = {REFUSE_REVOKED,
				     "the computer was revoked after this invitation was made"},
	};

	assert(bar != BAR_NONE && bar < BAR_ROLE_EXCEEDED);
	return refuse(s, to, refusals[bar].code, refusals[bar].text);
}

enum err admit_join(struct step *s, struct roster *r, struct peer *from, const struct event *ev,
		    const struct admit_history *history, struct wr *record)
{
	struct token t = {.role = ROLE_NONE};
	enum err e = ev->join.signature ? check_signature(history, from, &ev->join, &t)
					: check_proof(s, from, &ev->join, &t);

	if (e && e != ERR_NOENT)
		return e;
	if (e || !device_equal(&ev->join.device, &from->device))
		return refuse(s, from, REFUSE_UNKNOWN, "this invitation is not known here");
	if (is_offered_to_another(history->people, &ev->join))
		return refuse(s, from, REFUSE_UNKNOWN, "this invitation is for another computer");
	if (roster_owner_would_mislead(r, &ev->join.device))
		return refuse(s, from, REFUSE_REVOKED,
			      "the computer was once admitted under another owner key, and would "
			      "trust that key. Join with another PEERFS_HOME");
	const enum role present = roster_role(r, &ev->join.device);
	if (present != ROLE_NONE) {
		e = check_rules(s, from, present, history);
		return e ? e : ERR_EXIST;
	}
	const enum people_bar bar = find_bar(r, history->people, &ev->join, &t);

	if (bar != BAR_NONE)
		return refuse_for(s, from, bar);
	if (s->wall_ms > t.expires_ms)
		return refuse(s, from, REFUSE_EXPIRED, "this invitation has expired");
	/* A clock that was ahead at the time of issue may at most double the lifetime. */
	if (s->wall_ms < t.issued_ms && t.issued_ms - s->wall_ms > t.expires_ms - t.issued_ms)
		return refuse(s, from, REFUSE_EXPIRED,
			      "the inviting computer's clock has gone back since this invitation "
			      "was made");
	e = check_rules(s, from, t.role, history);
	if (e)
		return e;
	struct member_record m = {.subject = ev->join.device,
				  .role = (uint8_t)t.role,
				  .name = ev->join.name,
				  .token = ev->join.token,
				  .vec = vector_ref(history->applied)};
	e = write_add(s, r, &m, record);
	vector_unref(m.vec);
	return e == ERR_REFUSED ? refuse_for(s, from, BAR_ISSUER_DEMOTED) : e;
}

enum err admit_ask(struct step *s, const struct peer *to, const struct device_id *self,
		   const char *name)
{
	struct wire_message m = {.type = WIRE_JOIN};
	uint8_t signature[SIG_LEN];

	m.join.device = *self;
	m.join.name = bytes_text(name);
	if (to->we_join) {
		hash_keyed(to->secret, BYTES_OF(to->hash), &m.join.proof);
	} else {
		people_record_sign(to->secret, to->hash, self, signature);
		m.join.signature = signature;
	}
	hash_blake(BYTES_OF(to->secret), &m.join.token);
	return step_send(s, to->session, &m);
}

/* ---- keys ---- */

/* A new key, in a box that only its maker opens. */
static enum err new_key(const struct device_id *self, uint32_t epoch, struct rng *rng,
			struct wr *box)
{
	uint8_t key[KEY_LEN], seed[32];

	rng_bytes(rng, key, sizeof(key));
	rng_bytes(rng, seed, sizeof(seed));
	enum err e = seats_key_box(epoch, key, self, seed, box);
	explicit_bzero(key, sizeof(key));
	return e;
}

/* What this device has to say of keys next; epoch 0: a new key is due. */
static bool key_due(struct roster *r, const struct device_id *self, struct member_record *ret)
{
	const uint32_t epoch = roster_role(r, self) == ROLE_ADMIN ? roster_epoch(r) : 0;
	const bool is_stale =
		epoch && roster_exposed(r, epoch) && !roster_owner_defers_new_key(r, epoch);

	*ret = (struct member_record){.kind = MEMBER_KEYS, .subject = *self};
	return is_stale || roster_key_owed(r, &ret->subject, &ret->epoch);
}

bool admit_keys_due(struct roster *r, const struct device_id *self)
{
	struct member_record m;

	return key_due(r, self, &m);
}

enum err admit_key(struct step *s, struct roster *r, const struct device_id *self,
		   struct wr *record)
{
	struct member_record m;
	struct wr box = {0};
	enum err e;

	if (!key_due(r, self, &m))
		return ERR_NOENT;
	if (m.epoch) {
		e = box_of(s, r, m.epoch, &m.subject, &box);
	} else {
		while (roster_epoch_used(r, m.epoch))
			m.epoch = (uint32_t)rng_below(s->rng, UINT32_MAX);
		e = new_key(self, m.epoch, s->rng, &box);
	}
	m.box = wr_view(&box);
	if (!e)
		e = roster_write(r, &m, s->wall_ms, record);
	wr_fini(&box);
	return e;
}

/* ---- founding ---- */

enum err admit_found(const struct sign_pair *device, struct bytes device_name,
		     struct bytes folder_name, const struct admit_seed *seed,
		     struct admit_founding *ret)
{
	struct member_record m = {.kind = MEMBER_FOUND,
				  .author = device->pub,
				  .subject = device->pub,
				  .wall_ms = seed->wall_ms,
				  .name = device_name,
				  .text = folder_name};
	struct wr box = {0};
	struct hash id;

	if (!member_name_ok(device_name) || !member_name_ok(folder_name))
		return fail(ERR_INVAL);
	enum err e = new_key(&device->pub, ROSTER_FIRST_EPOCH, seed->rng, &box);
	if (e)
		return e;
	member_encode(&ret->record, &m, device);
	hash_blake(wr_view(&ret->record), &id);
	memcpy(ret->folder.b, id.b, HASH_LEN);
	struct member_record k = {.folder = ret->folder,
				  .kind = MEMBER_KEYS,
				  .author = device->pub,
				  .subject = device->pub,
				  .parents_count = 1,
				  .parents = {id},
				  .wall_ms = seed->wall_ms,
				  .epoch = ROSTER_FIRST_EPOCH,
				  .box = wr_view(&box)};
	member_encode(&ret->keys, &k, device);
	wr_fini(&box);
	return ret->record.bad || ret->keys.bad ? fail(ERR_NOMEM) : ERR_OK;
}
