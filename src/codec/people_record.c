// SPDX-License-Identifier: MIT
/*
 * people_record.c - encode and decode the body of a MEMBER_PEOPLE record
 *
 * The first byte is the action.  The person's name takes the rest of the body.
 *
 *	INVITE		token 32, key 32, role u8, expiry u64, further uses u16, kind u8, person
 *	CANCEL		token 32
 *	LABEL		device 32, person
 *	APPROVE		hash of a record 32
 *	SUPPORT		nothing
 *	UNTIL		token or device 32, date u64
 *	FOREIGN		token or device 32
 *	TEAM		folder 32, stage u8
 */
#include "codec/people_record.h"
#include "base/hash.h"

/* STORED(0.4.0): KIND_LATE records an invitation that such a release issued without a record. */
enum invitation_kind { KIND_PLAIN, KIND_LATE, KIND_OFFER };

static void read_person(struct rd *r, struct people_record *p)
{
	const struct bytes name = rd_bytes(r, rd_left(r));

	if (!name.len)
		return;
	if (member_name_ok(name))
		memcpy(p->person, name.at, name.len);
	else
		r->bad = true;
}

static void read_invitation(struct rd *r, struct people_record *p)
{
	rd_copy(r, p->id.b, sizeof(p->id.b));
	rd_copy(r, p->key.b, sizeof(p->key.b));
	p->role = (enum role)rd_u8(r);
	p->expires_ms = (int64_t)rd_u64(r);
	p->uses = 1U + rd_u16(r);
	const uint8_t kind = rd_u8(r);

	p->is_late = kind == KIND_LATE;
	p->is_offer = kind == KIND_OFFER;
	if (p->role < ROLE_HELPER || p->role > ROLE_ADMIN)
		r->bad = true;
	if (p->expires_ms < 0)
		r->bad = true;
	if (kind > KIND_OFFER)
		r->bad = true;
	read_person(r, p);
}

enum err people_record_decode(struct bytes from, struct people_record *ret)
{
	struct rd r = rd_of(from);
	struct people_record p = {.action = (enum people_action)rd_u8(&r)};

	switch (p.action) {
	case PEOPLE_INVITE:
		read_invitation(&r, &p);
		break;
	case PEOPLE_CANCEL:
	case PEOPLE_FOREIGN:
		rd_copy(&r, p.id.b, sizeof(p.id.b));
		break;
	case PEOPLE_APPROVE:
		rd_copy(&r, p.approved.b, sizeof(p.approved.b));
		break;
	case PEOPLE_LABEL:
		rd_copy(&r, p.device.b, sizeof(p.device.b));
		read_person(&r, &p);
		break;
	case PEOPLE_UNTIL:
		rd_copy(&r, p.id.b, sizeof(p.id.b));
		p.until_ms = (int64_t)rd_u64(&r);
		r.bad |= p.until_ms < 0;
		break;
	case PEOPLE_TEAM:
		rd_copy(&r, p.id.b, sizeof(p.id.b));
		p.stage = (enum people_stage)rd_u8(&r);
		r.bad |= p.stage > PEOPLE_STAGE_DONE;
		break;
	case PEOPLE_SUPPORT:
		break;
	default:
		return fail(ERR_MALFORMED);
	}
	if (!rd_done(&r))
		return fail(ERR_MALFORMED);
	*ret = p;
	return ERR_OK;
}

void people_record_encode(struct wr *w, const struct people_record *p)
{
	assert(!p->person[0] || member_name_ok(bytes_text(p->person)));
	wr_u8(w, (uint8_t)p->action);
	switch (p->action) {
	case PEOPLE_INVITE:
		assert(p->uses >= 1 && p->uses - 1 <= UINT16_MAX);
		wr_bytes(w, BYTES_OF(p->id.b));
		wr_bytes(w, BYTES_OF(p->key.b));
		wr_u8(w, (uint8_t)p->role);
		wr_u64(w, (uint64_t)p->expires_ms);
		wr_u16(w, (uint16_t)(p->uses - 1));
		wr_u8(w, p->is_offer ? KIND_OFFER : p->is_late ? KIND_LATE : KIND_PLAIN);
		wr_bytes(w, bytes_text(p->person));
		break;
	case PEOPLE_CANCEL:
	case PEOPLE_FOREIGN:
		wr_bytes(w, BYTES_OF(p->id.b));
		break;
	case PEOPLE_APPROVE:
		wr_bytes(w, BYTES_OF(p->approved.b));
		break;
	case PEOPLE_LABEL:
		wr_bytes(w, BYTES_OF(p->device.b));
		wr_bytes(w, bytes_text(p->person));
		break;
	case PEOPLE_UNTIL:
		assert(p->until_ms >= 0);
		wr_bytes(w, BYTES_OF(p->id.b));
		wr_u64(w, (uint64_t)p->until_ms);
		break;
	case PEOPLE_TEAM:
		wr_bytes(w, BYTES_OF(p->id.b));
		wr_u8(w, (uint8_t)p->stage);
		break;
	case PEOPLE_SUPPORT:
		break;
	}
}

static int fold_case(char c)
{
	return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

bool people_record_is_same_person(const char *a, const char *b)
{
	for (; fold_case(*a) == fold_case(*b); a++, b++)
		if (!*a)
			return true;
	return false;
}

/* The proof for the issuer is also keyed with the secret, but its input has another length. */
static void derive_pair(const uint8_t secret[KEY_LEN], struct sign_pair *ret)
{
	struct hash seed;

	hash_keyed(secret, bytes_text("peerfs invitation key"), &seed);
	sign_pair_init(ret, seed.b);
	explicit_bzero(&seed, sizeof(seed));
}

struct device_id people_record_key(const uint8_t secret[KEY_LEN])
{
	struct sign_pair pair;

	derive_pair(secret, &pair);
	explicit_bzero(pair.secret, sizeof(pair.secret));
	return pair.pub;
}

static struct hash challenge_of(const uint8_t session[PEOPLE_SESSION_HASH_LEN],
				const struct device_id *joiner)
{
	const struct bytes parts[] = {
		bytes_text("peerfs join"), {session, PEOPLE_SESSION_HASH_LEN}, BYTES_OF(joiner->b)};
	struct hash challenge;

	hash_blake_all(parts, ARRAY_LEN(parts), &challenge);
	return challenge;
}

void people_record_sign(const uint8_t secret[KEY_LEN],
			const uint8_t session[PEOPLE_SESSION_HASH_LEN],
			const struct device_id *joiner, uint8_t ret[SIG_LEN])
{
	const struct hash challenge = challenge_of(session, joiner);
	struct sign_pair pair;

	derive_pair(secret, &pair);
	sign_make(&pair, BYTES_OF(challenge.b), ret);
	explicit_bzero(&pair, sizeof(pair));
}

bool people_record_verify(const struct device_id *key,
			  const uint8_t session[PEOPLE_SESSION_HASH_LEN],
			  const struct device_id *joiner, const uint8_t signature[SIG_LEN])
{
	const struct hash challenge = challenge_of(session, joiner);

	return sign_ok(key, BYTES_OF(challenge.b), signature);
}
