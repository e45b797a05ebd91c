// SPDX-License-Identifier: MIT
/*
 * stand_in.c - verify an admin that admits this device in place of the invitation's issuer
 *
 * An invitation names only the folder and the issuer.  Any device that knows the folder's id can
 * answer the joiner, and could give it a key of its own choice and then read its files.  So the
 * records of such a device go into a separate roster.  They are believed once they include the
 * issuer's record of this invitation, and roster_people_may_stand_in() accepts the device.
 */
#include "replica/parts/peers/stand_in.h"
#include "replica/members/roster_people.h"

enum err stand_in_begin(struct stand_in *s, const struct folder_id *folder, uint64_t session,
			const struct device_id *issuer)
{
	static const struct sign_pair nobody; /* this roster signs and decrypts nothing */

	assert(!s->roster);
	*s = (struct stand_in){.session = session, .issuer = *issuer, .kv = kv_new_map()};
	s->roster = s->kv ? roster_new(s->kv, folder, &nobody) : NULL;
	if (s->roster)
		return ERR_OK;
	stand_in_end(s);
	return fail(ERR_NOMEM);
}

void stand_in_end(struct stand_in *s)
{
	roster_free(s->roster);
	if (s->kv)
		kv_free_map(s->kv);
	wr_fini(&s->records);
	*s = (struct stand_in){.roster = NULL};
}

static bool is_verified(const struct stand_in *s, struct people *people, const struct peer *from)
{
	const struct device_id key = people_record_key(from->secret);
	struct hash token;

	hash_blake(BYTES_OF(from->secret), &token);
	const struct people_invitation *i = roster_people_find_invitation(people, &token);

	if (!i)
		return false;
	if (!i->terms.is_offer && !device_equal(&i->terms.key, &key)) /* An offer has no key. */
		return false;
	if (!device_equal(&i->issuer, &s->issuer)) /* a former admin can copy the token and key */
		return false;
	return roster_people_may_stand_in(people, &token, &from->device);
}

enum err stand_in_verify(struct stand_in *s, const struct peer *from, struct bytes list)
{
	struct bytes record;
	bool is_new;

	assert(stand_in_has_session(s, from->session));
	if (!list.len || s->records.len + list.len > STAND_IN_BYTES_MAX)
		return fail(ERR_MALFORMED);
	if (roster_records(s->roster) >= STAND_IN_RECORDS_MAX)
		return fail(ERR_MALFORMED);
	wr_bytes(&s->records, list);
	while (wire_roster_next(&list, &record)) {
		const enum err e = roster_add(s->roster, record, &is_new);

		if (e == ERR_NOMEM || e == ERR_FORGED)
			return e;
		if (e || !is_new) /* a joiner is sent each record once, parents first */
			return fail(ERR_MALFORMED);
	}
	struct people *people = s->records.bad ? NULL : roster_people_new(s->roster);

	if (!people)
		return fail(ERR_NOMEM);
	const enum err e = is_verified(s, people, from) ? ERR_OK : ERR_AGAIN;

	roster_people_free(people);
	return e;
}

const char *stand_in_refusal_text(uint8_t code)
{
	switch (code) {
	case REFUSE_USED:
		return "this invitation has been used";
	case REFUSE_EXPIRED:
		return "this invitation has expired";
	case REFUSE_ROLE:
		return "the computer that issued this invitation is no longer an admin";
	case REFUSE_VERSION:
		return "the folder needs a newer version of peerfs on this computer";
	case REFUSE_REVOKED:
		return "this invitation was revoked, or is older than this computer's revocation";
	case REFUSE_ENDED:
		return "this computer's access has ended";
	default:
		return NULL;
	}
}
