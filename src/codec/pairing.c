// SPDX-License-Identifier: MIT
/*
 * pairing.c - see pairing.h
 *
 *	0	4	magic	"PFSP"
 *	4	1	version	1
 *	5	1	type	enum type
 *	6	1	number	of the code
 *	7	16	sid	the joiner's choice
 *	23		ASK, SHARE: CPace's share; WRONG, QUERY, LIST: nothing; others: sealed
 *
 * What is sealed confirms the key.  Its nonce is its head, which is safe because under one key a
 * type has one content.
 */
#include "codec/pairing.h"

enum type {
	ASK = 1,
	SHARE,
	WHO,
	WRONG,
	WAIT,
	YES,
	NO,
	THANKS,
	QUERY,
	LIST,
	GET = OFFERS_MAX,
	OFFER = 2 * OFFERS_MAX
};

/* Each position in a list has its own types, GET + n and OFFER + n, and so its own nonces. */
#define COUNT_AT (INVITATION_TEXT_MAX - 2) /* in YES, where older versions see padding */
#define SIZE_AT 1 /* in OFFER, after has_size */
#define PLACE_AT (SIZE_AT + 8)
#define INVITATION_AT (PLACE_AT + sizeof(((struct offer *)0)->place))
/* The hint is before the count in YES: the start of an OFFER, is_own, and the inviter's name. */
#define HINT_OWN_AT INVITATION_AT
#define HINT_NAME_AT (HINT_OWN_AT + 1)
#define HINT_AT (COUNT_AT - HINT_NAME_AT - MEMBER_NAME_MAX)

static_assert(PAIRING_HEAD <= SEAL_NONCE, "the head is the nonce");

static const uint8_t magic[5] = {'P', 'F', 'S', 'P', PAIRING_VERSION};

static struct cpace_inputs inputs(const struct pairing *p, char password[WORDS_CODE_TEXT])
{
	words_code_print(&p->code, password);
	return (struct cpace_inputs){
		.prs = bytes_text(password), .ci = BYTES_OF(magic), .sid = BYTES_OF(p->sid)};
}

static enum err begin(struct pairing *p)
{
	char password[WORDS_CODE_TEXT];
	const struct cpace_inputs in = inputs(p, password);

	return cpace_init(&p->cpace, !p->inviter, &in, p->random);
}

static enum err meet(struct pairing *p, const uint8_t theirs[CPACE_POINT])
{
	char password[WORDS_CODE_TEXT];
	const struct cpace_inputs in = inputs(p, password);
	uint8_t isk[CPACE_ISK];
	enum err e = cpace_finish(&p->cpace, &in, theirs, isk);

	if (e)
		return e;
	memcpy(p->key.b, isk, KEY_LEN);
	memcpy(p->fingerprint, isk + KEY_LEN, PAIRING_WORDS);
	explicit_bzero(isk, sizeof(isk));
	p->state = PAIRING_MET;
	return ERR_OK;
}

enum err pairing_init(struct pairing *p, const struct words_code *code, const char *name,
		      const uint8_t random[32])
{
	struct hash sid, scalar;

	*p = (struct pairing){.inviter = !name, .code = *code};
	hash_keyed(random, bytes_text("sid"), &sid);
	hash_keyed(random, bytes_text("scalar"), &scalar);
	memcpy(p->random, scalar.b, sizeof(p->random));
	if (!name)
		return ERR_OK;
	assert(member_name_ok(bytes_text(name)));
	memcpy(p->name, name, strlen(name));
	memcpy(p->sid, sid.b, sizeof(p->sid));
	return begin(p);
}

void pairing_decide(struct pairing *p, const char *invitation)
{
	assert(p->inviter && p->state == PAIRING_ASKED);
	assert(!invitation || strlen(invitation) < sizeof(p->invitation));
	p->state = invitation ? PAIRING_YES : PAIRING_NO;
	if (invitation)
		memcpy(p->invitation, invitation, strlen(invitation));
}

/* ---- datagrams ---- */

/* WHO is as long as the longest answer to it. */
static size_t length_of(unsigned type)
{
	if (type == ASK || type == SHARE)
		return PAIRING_HEAD + CPACE_POINT;
	if (type == WHO || type == YES || type >= GET)
		return PAIRING_BYTES_MAX;
	return type == WRONG || type == QUERY || type == LIST ? PAIRING_HEAD
							      : PAIRING_HEAD + SEAL_TAG;
}

static void encode_folder(const struct offer *o, uint8_t *text)
{
	text[0] = o->has_size;
	for (size_t k = 0; k < sizeof(o->size); k++)
		text[SIZE_AT + k] = (uint8_t)(o->size >> 8 * k);
	memcpy(text + PLACE_AT, o->place, strlen(o->place) + 1);
}

static void decode_folder(const char *text, struct offer *ret)
{
	*ret = (struct offer){.has_size = text[0] != 0};
	for (size_t k = 0; k < sizeof(ret->size); k++)
		ret->size |= (uint64_t)(uint8_t)text[SIZE_AT + k] << 8 * k;
	memcpy(ret->place, text + PLACE_AT, sizeof(ret->place) - 1);
}

static void encode_offer(const struct offer *o, uint8_t text[INVITATION_TEXT_MAX])
{
	assert(INVITATION_AT + strlen(o->invitation) < INVITATION_TEXT_MAX);
	encode_folder(o, text);
	memcpy(text + INVITATION_AT, o->invitation, strlen(o->invitation) + 1);
}

static void decode_offer(const char text[INVITATION_TEXT_MAX], struct offer *ret)
{
	decode_folder(text, ret);
	memcpy(ret->invitation, text + INVITATION_AT, INVITATION_TEXT_MAX - INVITATION_AT);
}

static void encode_hint(const struct pairing *p, uint8_t text[INVITATION_TEXT_MAX])
{
	if (strlen(p->invitation) >= HINT_AT || !p->hint->inviter[0])
		return;
	encode_folder(&p->hint->folder, text + HINT_AT);
	text[HINT_AT + HINT_OWN_AT] = p->hint->is_own;
	memcpy(text + HINT_AT + HINT_NAME_AT, p->hint->inviter, strlen(p->hint->inviter));
}

static void decode_hint(const char text[INVITATION_TEXT_MAX], struct pairing_hint *ret)
{
	struct pairing_hint hint = {.is_own = text[HINT_AT + HINT_OWN_AT] != 0};

	if (strlen(text) >= HINT_AT) /* A long invitation leaves no room. */
		return;
	memcpy(hint.inviter, text + HINT_AT + HINT_NAME_AT, MEMBER_NAME_MAX);
	decode_folder(text + HINT_AT, &hint.folder);
	if (member_name_ok(bytes_text(hint.inviter)))
		*ret = hint;
}

static size_t put(const struct pairing *p, unsigned type, uint8_t to[PAIRING_BYTES_MAX])
{
	uint8_t nonce[SEAL_NONCE] = {0}, text[INVITATION_TEXT_MAX] = {0};
	const char *says = type == WHO ? p->name : type == YES ? p->invitation : "";
	const size_t len = length_of(type);

	memcpy(to, magic, sizeof(magic));
	to[5] = (uint8_t)type;
	to[6] = p->code.number;
	memcpy(to + 7, p->sid, PAIRING_SID);
	memcpy(nonce, to, PAIRING_HEAD);
	memcpy(text, says, strlen(says) + 1);
	if (type == YES && p->hint)
		encode_hint(p, text);
	if (type == YES && p->offers)
		text[COUNT_AT] = (uint8_t)p->offers->count;
	if (type >= OFFER && p->offers)
		encode_offer(&p->offers->at[type - OFFER], text);
	if (type == ASK || type == SHARE)
		memcpy(to + PAIRING_HEAD, p->cpace.share, CPACE_POINT);
	else if (len > PAIRING_HEAD)
		seal_plain(p->key.b, nonce, (struct bytes){text, len - PAIRING_HEAD - SEAL_TAG},
			   to + PAIRING_HEAD);
	explicit_bzero(text, sizeof(text));
	return len;
}

static bool opens(const struct pairing *p, struct bytes came, char text[INVITATION_TEXT_MAX])
{
	uint8_t nonce[SEAL_NONCE] = {0};

	memcpy(nonce, came.at, PAIRING_HEAD);
	memset(text, 0, INVITATION_TEXT_MAX);
	return seal_plain_open(p->key.b, nonce,
			       (struct bytes){came.at + PAIRING_HEAD, came.len - PAIRING_HEAD},
			       (uint8_t *)text) &&
	       !text[INVITATION_TEXT_MAX - 1];
}

size_t pairing_say(const struct pairing *p, uint8_t ret[PAIRING_BYTES_MAX])
{
	assert(!p->inviter);
	if (p->state == PAIRING_WRONG)
		return 0;
	if (p->announced &&
	    p->state != PAIRING_OVER) /* the last GET is repeated as a sign of life */
		return put(p, GET + MIN((unsigned)p->offers->count, p->announced - 1U), ret);
	return put(p,
		   p->state == PAIRING_ALONE ? ASK
		   : p->state >= PAIRING_YES ? THANKS
					     : WHO,
		   ret);
}

size_t pairing_query(const struct pairing *p, uint8_t ret[PAIRING_BYTES_MAX])
{
	return put(p, QUERY, ret);
}

static bool offer_came(struct pairing *p, unsigned type, struct bytes came)
{
	char text[INVITATION_TEXT_MAX];

	if (p->state != PAIRING_ASKED || type != OFFER + p->offers->count || !opens(p, came, text))
		return false;
	decode_offer(text, &p->offers->at[p->offers->count++]);
	explicit_bzero(text, sizeof(text));
	if (p->offers->count == p->announced)
		p->state = PAIRING_YES;
	return true;
}

static bool joiner_hears(struct pairing *p, unsigned type, struct bytes came)
{
	char text[INVITATION_TEXT_MAX];

	if (p->announced)
		return offer_came(p, type, came);
	if (p->state == PAIRING_ALONE && type == LIST) {
		p->has_list = true;
		return true;
	}
	if (p->state == PAIRING_ALONE)
		return type == SHARE && !meet(p, came.at + PAIRING_HEAD);
	if (p->state == PAIRING_MET && type == WRONG) {
		p->state = PAIRING_WRONG;
		return true;
	}
	if ((p->state != PAIRING_MET && p->state != PAIRING_ASKED) ||
	    (type != WAIT && type != YES && type != NO) || !opens(p, came, text))
		return false;
	p->state = type == WAIT ? PAIRING_ASKED : type == YES ? PAIRING_YES : PAIRING_NO;
	if (p->offers && text[COUNT_AT] && (uint8_t)text[COUNT_AT] <= OFFERS_MAX) {
		p->announced = (uint8_t)text[COUNT_AT];
		p->state = PAIRING_ASKED;
	}
	if (type == YES && p->hint)
		decode_hint(text, p->hint);
	memcpy(p->invitation, text, sizeof(text));
	explicit_bzero(text, sizeof(text));
	return true;
}

/* The answer; 0: none. */
static enum type who_came(struct pairing *p, struct bytes came)
{
	char text[INVITATION_TEXT_MAX];

	if (p->state == PAIRING_WRONG) /* the one guess is spent */
		return WRONG;
	const bool known = opens(p, came, text) && member_name_ok(bytes_text(text));
	if (p->state == PAIRING_MET) {
		p->state = known ? PAIRING_ASKED : PAIRING_WRONG;
		memcpy(p->name, text, known ? strlen(text) : 0);
		return known ? WAIT : WRONG;
	}
	if (!known || p->state == PAIRING_OVER)
		return 0;
	return p->state == PAIRING_ASKED ? WAIT : p->state == PAIRING_YES ? YES : NO;
}

static bool first_came(struct pairing *p, struct bytes came)
{
	struct pairing with = *p;

	memcpy(with.sid, came.at + 7, PAIRING_SID);
	const bool met = !begin(&with) && !meet(&with, came.at + PAIRING_HEAD);
	if (met)
		*p = with;
	explicit_bzero(&with, sizeof(with));
	return met;
}

bool pairing_hear(struct pairing *p, struct bytes came, uint8_t ret[PAIRING_BYTES_MAX], size_t *len)
{
	char text[INVITATION_TEXT_MAX];

	*len = 0;
	if (came.len < PAIRING_HEAD || memcmp(came.at, magic, sizeof(magic)) != 0 ||
	    came.at[6] != p->code.number || came.len != length_of(came.at[5]))
		return false;
	const unsigned type = came.at[5];
	if (p->inviter && p->state == PAIRING_ALONE && type == QUERY && p->offers) {
		memcpy(ret, came.at, PAIRING_HEAD);
		ret[5] = LIST;
		*len = PAIRING_HEAD;
		return true;
	}
	if (p->inviter && p->state == PAIRING_ALONE && (type != ASK || !first_came(p, came)))
		return false;
	if (memcmp(came.at + 7, p->sid, PAIRING_SID) != 0)
		return false;
	if (!p->inviter)
		return joiner_hears(p, type, came);
	if (type == THANKS && p->state >= PAIRING_YES && opens(p, came, text)) {
		p->state = PAIRING_OVER;
		return true;
	}
	if (p->offers && p->state == PAIRING_YES && type >= GET && type - GET < p->offers->count &&
	    opens(p, came, text)) {
		p->has_list = true;
		*len = put(p, OFFER + type - GET, ret);
		return true;
	}
	const enum type answer = type == ASK ? SHARE : type == WHO ? who_came(p, came) : 0;
	*len = answer ? put(p, answer, ret) : 0;
	return answer != 0;
}
