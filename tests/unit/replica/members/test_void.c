// SPDX-License-Identifier: MIT
/* test_void.c - grants of an admin that was revoked meanwhile, in both orders of the hashes */
#include "base/cleanup.h"
#include "fake_suite.h"
#include "members.h"
#include "replica/members/roster_removal.h"
#include "replica/members/roster_undo.h"
#include "replica/members/roster_void.h"
#include "replica/members/roster_warning.h"
#include "replica/node_impl.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/peers/node_people.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define ATTEMPTS_MAX 64
#define NO_WARNING WARNING_KINDS

struct home {
	struct pair pair;
	struct side *desk, *lap, *nas, *guest;
};

/* A scenario returns whether the order of hashes has let its disputed record take effect. */
typedef bool scenario(struct home *h);

static const struct device_id *id_of(const struct side *s)
{
	return &s->config.device.pub;
}

static enum role role_at(const struct side *at, const struct side *whom)
{
	return roster_role(at->node->roster, id_of(whom));
}

static void meet(struct side *x, struct side *y)
{
	(void)members_meet(x, y);
	pair_unlink(x->pair);
}

static struct side *add(struct side *admin, const char *name, enum role role)
{
	struct side *s = members_add(admin, name, role, MEMBERS_NEW);

	pair_unlink(admin->pair);
	return s;
}

static struct hash record_at(const struct side *s, uint32_t number)
{
	struct bytes record;
	struct hash hash;

	assert_true(roster_record(s->node->roster, number, &record));
	hash_blake(record, &hash);
	return hash;
}

/* Returns the hash of the record. */
static struct hash decide(struct side *by, enum member_kind what, const struct side *whom,
			  enum role role)
{
	const uint32_t number = members_records(by);

	assert_int_equal(members_decide(by, what, whom, role), ERR_OK);
	return record_at(by, number);
}

static struct hash admit_guest(struct home *h, struct side *admin, enum role role)
{
	const uint32_t number = members_records(admin);

	h->guest = add(admin, "guest", role);
	return record_at(admin, number + 1); /* The invitation comes first. */
}

static bool has_taken_effect(const struct side *at, const struct hash *record)
{
	struct hash hash;

	assert_true(roster_has(at->node->roster, record));
	for (uint32_t k = 0; roster_next_said(at->node->roster, &k, &hash);)
		if (memcmp(&hash, record, sizeof(hash)) == 0)
			return true;
	return false;
}

static void put(struct side *s, const char *name)
{
	(void)pair_put(s, name, bytes_text(name));
	(void)members_settle(s->pair);
}

static bool has(struct side *s, const char *name)
{
	struct shown entry;

	return pair_lookup(s, name, &entry) == ERR_OK;
}

static bool is_listed(struct side *at, const struct side *whom)
{
	struct node_member members[16];
	const uint32_t count = node_members(at->node, members, ARRAY_LEN(members));
	uint32_t found = 0;

	for (uint32_t k = 0; k < count; k++)
		found += device_equal(&members[k].device, id_of(whom));
	return found == 1;
}

static enum warning_kind warning_about(struct side *at, const struct device_id *device)
{
	struct roster_warning w;

	return roster_warning_find(at->node->roster, device, &w) ? w.kind : NO_WARNING;
}

static void approve(struct side *at, const struct device_id *device)
{
	struct roster_warning w;

	assert_true(roster_warning_find(at->node->roster, device, &w));
	const struct people_record record = {.action = PEOPLE_APPROVE, .approved = w.record};

	assert_int_equal(
		pair_step(at, &(struct event){.kind = EV_INVITE, .invite.record = &record}),
		ERR_OK);
}

/* A roster with a device's key that writes only what the test says, as an older release might. */
struct passive {
	struct kv *kv;
	struct roster *roster;
};

static void passive_take(struct passive *p, const struct side *from)
{
	struct bytes record;
	bool is_new;

	for (uint32_t k = 0; roster_record(from->node->roster, k, &record); k++)
		assert_int_equal(roster_add(p->roster, record, &is_new), ERR_OK);
}

static struct passive passive_of(const struct side *s)
{
	struct passive p = {.kv = kv_new_map()};

	p.roster = roster_new(p.kv, &s->config.folder, &s->config.device);
	passive_take(&p, s);
	return p;
}

static void passive_write(struct passive *p, const struct member_record *m)
{
	auto_wr record = {0};
	bool is_new;

	assert_int_equal(roster_write(p->roster, m, 1, &record), ERR_OK);
	assert_int_equal(roster_add(p->roster, wr_view(&record), &is_new), ERR_OK);
}

/* Give a device all records in one message, and free the roster. */
static void passive_end(struct passive *p, struct side *to)
{
	auto_wr list = {0}, message = {0};
	struct bytes record;
	uint32_t count = 0;

	for (; to && roster_record(p->roster, count, &record); count++) {
		wr_u32(&list, (uint32_t)record.len);
		wr_bytes(&list, record);
	}
	if (to) {
		wire_encode(&message, &(struct wire_message){.type = WIRE_ROSTER,
							     .roster = {count, wr_view(&list)}});
		assert_int_equal(pair_step(to, &(struct event){.kind = EV_ROSTER,
							       .peer = NODE_IMPORT_PEER,
							       .message.bytes = wr_view(&message)}),
				 ERR_OK);
	}
	roster_free(p->roster);
	kv_free_map(p->kv);
}

/* Return true if all records of an admin would give a device the key that this admin uses. */
static bool could_read(const struct side *who, const struct side *admin)
{
	struct passive p = passive_of(who);
	uint8_t key[KEY_LEN];

	passive_take(&p, admin);
	const bool has_key = roster_key(p.roster, roster_epoch(admin->node->roster), key);

	passive_end(&p, NULL);
	return has_key;
}

static void in_both_orders(scenario *run)
{
	bool has_seen[2] = {false, false};

	for (uint32_t attempt = 0; !has_seen[0] || !has_seen[1]; attempt++) {
		struct home h = {.desk = &h.pair.a, .lap = &h.pair.b};

		assert_true(attempt < ATTEMPTS_MAX);
		members_init(&h.pair, MEMBERS_NEW);
		pair_let_in(h.desk, h.lap, ROLE_ADMIN);
		(void)members_settle(&h.pair);
		h.nas = add(h.desk, "nas", ROLE_WRITER);
		meet(h.desk, h.lap);
		pair_wait(&h.pair, attempt * MEMBERS_SECOND); /* The time changes the hashes. */
		has_seen[run(&h)] = true;
		pair_fini(&h.pair);
	}
}

/* ---- undoing ---- */

static bool admission(struct home *h)
{
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	put(h->lap, "forged");
	const struct hash grant = admit_guest(h, h->lap, ROLE_WRITER);

	put(h->guest, "by guest");
	meet(h->guest, h->nas);
	assert_true(has(h->nas, "forged") && has(h->nas, "by guest"));
	meet(h->desk, h->nas);
	assert_false(could_read(h->guest, h->desk));
	for (int k = 0; k < 2; k++) {
		struct side *s = k ? h->nas : h->desk;

		assert_int_equal(role_at(s, h->guest), ROLE_NONE);
		assert_true(is_listed(s, h->guest));
		assert_false(has(s, "forged") || has(s, "by guest"));
	}
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), WARNING_VOID);
	assert_int_equal(warning_about(h->desk, id_of(h->nas)), NO_WARNING);
	assert_false(roster_people_is_revoked(node_people_get(h->desk->node), id_of(h->guest),
					      &(struct hash){{0}}));
	approve(h->desk, id_of(h->guest));
	put(h->desk, "welcome");
	meet(h->desk, h->guest);
	put(h->guest, "thanks");
	meet(h->desk, h->guest);
	assert_int_equal(role_at(h->desk, h->guest), ROLE_WRITER);
	assert_true(has(h->guest, "welcome") && has(h->desk, "thanks") && !has(h->desk, "forged"));
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), NO_WARNING);
	return has_taken_effect(h->desk, &grant);
}

static bool promotion_of_a_reader(struct home *h)
{
	h->guest = add(h->desk, "guest", ROLE_READER);
	meet(h->desk, h->lap);
	(void)decide(h->desk, MEMBER_ROLE, h->lap, ROLE_WRITER);
	const struct hash grant = decide(h->lap, MEMBER_ROLE, h->guest, ROLE_WRITER);

	meet(h->lap, h->guest);
	put(h->guest, "by guest");
	meet(h->guest, h->nas);
	assert_true(has(h->nas, "by guest"));
	meet(h->desk, h->nas);
	assert_int_equal(role_at(h->nas, h->guest), ROLE_READER);
	assert_false(has(h->nas, "by guest") || has(h->desk, "by guest"));
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), WARNING_VOID);
	(void)decide(h->desk, MEMBER_ROLE, h->guest, ROLE_READER);
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), NO_WARNING);
	return has_taken_effect(h->desk, &grant);
}

static bool chain_that_covers_its_tracks(struct home *h)
{
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	const struct hash grant = admit_guest(h, h->lap, ROLE_ADMIN);
	struct side *friend = add(h->guest, "friend", ROLE_WRITER);

	put(friend, "by friend");
	meet(friend, h->nas);
	(void)decide(friend, MEMBER_RETIRE, friend, ROLE_NONE);
	meet(friend, h->nas);
	meet(h->desk, h->nas);
	assert_int_equal(role_at(h->nas, h->guest), ROLE_NONE);
	assert_false(has(h->nas, "by friend") || has(h->desk, "by friend"));
	assert_int_equal(warning_about(h->desk, id_of(friend)), WARNING_VOID);
	(void)decide(h->desk, MEMBER_REMOVE, friend, ROLE_NONE);
	assert_int_equal(warning_about(h->desk, id_of(friend)), NO_WARNING);
	assert_int_equal(members_decide(h->desk, MEMBER_REMOVE, friend, ROLE_NONE), ERR_REFUSED);
	return has_taken_effect(h->desk, &grant);
}

/* No command writes this record, but every release takes it as leaving. */
static bool guest_that_revokes_itself(struct home *h)
{
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	const struct hash grant = admit_guest(h, h->lap, ROLE_ADMIN);

	(void)decide(h->guest, MEMBER_REMOVE, h->guest, ROLE_NONE);
	struct passive guest = passive_of(h->guest);

	passive_end(&guest, h->desk);
	assert_int_equal(roster_find(h->desk->node->roster, id_of(h->guest))->left, ROLE_NONE);
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), WARNING_VOID);
	return has_taken_effect(h->desk, &grant);
}

static bool no_key_before_the_undoing(struct home *h)
{
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	const struct hash grant = admit_guest(h, h->lap, ROLE_WRITER);
	struct passive desk = passive_of(h->desk);
	struct device_id to;
	uint32_t epoch;

	passive_take(&desk, h->lap);
	assert_true(roster_undo_is_due(desk.roster));
	assert_false(roster_key_owed(desk.roster, &to, &epoch));
	passive_end(&desk, h->desk);
	return has_taken_effect(h->desk, &grant);
}

/* The NAS is an admin too.  It undoes the grant while the desktop undoes and then approves it. */
static bool two_admins_at_once(struct home *h)
{
	(void)decide(h->desk, MEMBER_ROLE, h->nas, ROLE_ADMIN);
	meet(h->desk, h->lap);
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	meet(h->desk, h->nas);
	(void)admit_guest(h, h->lap, ROLE_WRITER);
	for (int k = 0; k < 2; k++) {
		struct side *s = k ? h->nas : h->desk;
		struct passive lap = passive_of(h->lap);

		passive_end(&lap, s);
		assert_int_equal(warning_about(s, id_of(h->guest)), WARNING_VOID);
	}
	approve(h->desk, id_of(h->guest));
	meet(h->desk, h->nas);
	const bool is_member = role_at(h->nas, h->guest) != ROLE_NONE;

	assert_int_equal(members_records(h->desk), members_records(h->nas));
	assert_int_equal(warning_about(h->nas, id_of(h->guest)) == NO_WARNING, is_member);
	if (!is_member)
		approve(h->nas, id_of(h->guest));
	meet(h->desk, h->nas);
	assert_int_equal(role_at(h->desk, h->guest), ROLE_WRITER);
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), NO_WARNING);
	assert_true(could_read(h->guest, h->desk));
	return is_member;
}

/* The NAS is an admin too, and has heard of the promotion, but not of the revocation. */
static bool undoing_beside_a_demotion(struct home *h)
{
	(void)decide(h->desk, MEMBER_ROLE, h->nas, ROLE_ADMIN);
	h->guest = add(h->desk, "guest", ROLE_WRITER);
	meet(h->desk, h->lap);
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	(void)decide(h->lap, MEMBER_ROLE, h->guest, ROLE_ADMIN);
	meet(h->lap, h->nas);
	(void)decide(h->nas, MEMBER_ROLE, h->guest, ROLE_READER);
	struct passive lap = passive_of(h->lap);

	passive_end(&lap, h->desk);
	struct passive both = passive_of(h->desk);

	passive_take(&both, h->nas);
	const bool has_overridden = roster_role(both.roster, id_of(h->guest)) == ROLE_WRITER;

	passive_end(&both, h->desk);
	assert_int_equal(role_at(h->desk, h->guest), ROLE_READER);
	return has_overridden;
}

static bool void_admin_undoes_nothing(struct home *h)
{
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	const struct hash grant = decide(h->lap, MEMBER_ROLE, h->nas, ROLE_ADMIN);

	(void)admit_guest(h, h->lap, ROLE_WRITER);
	meet(h->lap, h->nas);
	struct passive nas = passive_of(h->nas);

	passive_take(&nas, h->desk);
	assert_false(roster_undo_is_due(nas.roster));
	passive_end(&nas, h->desk);
	assert_int_equal(role_at(h->desk, h->nas), ROLE_WRITER);
	return has_taken_effect(h->desk, &grant);
}

static bool readmission_beside_a_revocation(struct home *h)
{
	h->guest = add(h->desk, "guest", ROLE_WRITER);
	meet(h->desk, h->lap);
	(void)decide(h->desk, MEMBER_REMOVE, h->guest, ROLE_NONE);
	struct passive lap = passive_of(h->lap), desk = passive_of(h->desk);

	passive_write(&lap,
		      &(struct member_record){.kind = MEMBER_RETIRE, .subject = *id_of(h->guest)});
	passive_write(&lap, &(struct member_record){.kind = MEMBER_ADD,
						    .subject = *id_of(h->guest),
						    .role = ROLE_WRITER,
						    .name = bytes_text("guest")});
	passive_end(&lap, h->lap);
	passive_take(&desk, h->lap);
	const bool came_back = roster_role(desk.roster, id_of(h->guest)) != ROLE_NONE;

	passive_end(&desk, h->desk);
	assert_int_equal(role_at(h->desk, h->guest), ROLE_NONE);
	assert_false(could_read(h->guest, h->desk));
	assert_int_equal(warning_about(h->desk, id_of(h->guest)),
			 came_back ? WARNING_SKIPPED : NO_WARNING);
	return came_back;
}

/* ---- what is not void ---- */

static bool retirement(struct home *h)
{
	(void)decide(h->desk, MEMBER_RETIRE, h->lap, ROLE_NONE);
	const struct hash grant = admit_guest(h, h->lap, ROLE_WRITER);

	put(h->guest, "by guest");
	meet(h->guest, h->nas);
	meet(h->desk, h->nas);
	const bool is_member = has_taken_effect(h->desk, &grant);

	assert_true(has(h->desk, "by guest") && is_listed(h->desk, h->guest));
	assert_int_equal(role_at(h->desk, h->guest), is_member ? ROLE_WRITER : ROLE_NONE);
	assert_int_equal(warning_about(h->desk, id_of(h->guest)),
			 is_member ? NO_WARNING : WARNING_SKIPPED);
	(void)decide(h->desk, MEMBER_REMOVE, h->guest, ROLE_NONE);
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), NO_WARNING);
	const uint64_t log = log_current(h->guest->node->log);

	assert_int_equal(roster_limit(h->desk->node->roster, id_of(h->guest), &grant, log),
			 vector_get(log_applied(h->desk->node->log), log));
	assert_true(has(h->desk, "by guest"));
	return is_member;
}

static bool promotion_beside_a_demotion(struct home *h)
{
	(void)decide(h->desk, MEMBER_ROLE, h->nas, ROLE_READER);
	(void)decide(h->lap, MEMBER_ROLE, h->nas, ROLE_ADMIN);
	meet(h->desk, h->lap);
	meet(h->desk, h->nas);
	if (role_at(h->desk, h->nas) != ROLE_ADMIN)
		return false;
	(void)admit_guest(h, h->nas, ROLE_WRITER);
	meet(h->desk, h->nas);
	assert_int_equal(role_at(h->desk, h->guest), ROLE_WRITER);
	assert_int_equal(warning_about(h->desk, id_of(h->guest)), NO_WARNING);
	return true;
}

static bool leaving_after_a_void_promotion(struct home *h)
{
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	const struct hash grant = decide(h->lap, MEMBER_ROLE, h->nas, ROLE_ADMIN);

	meet(h->lap, h->nas);
	meet(h->desk, h->nas);
	(void)members_meet(h->desk, h->nas);
	put(h->nas, "last work");
	(void)decide(h->nas, MEMBER_RETIRE, h->nas, ROLE_NONE);
	(void)members_settle(&h->pair);
	assert_int_equal(roster_find(h->desk->node->roster, id_of(h->nas))->left, ROLE_WRITER);
	assert_true(has(h->desk, "last work"));
	return has_taken_effect(h->desk, &grant);
}

static bool mutual_revocation(struct home *h)
{
	const struct hash by_desk = decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	auto_wr notice = {0};

	(void)decide(h->lap, MEMBER_REMOVE, h->desk, ROLE_NONE);
	meet(h->lap, h->nas);
	assert_int_equal(node_removal_notice(h->nas->node, id_of(h->desk), &notice), ERR_OK);
	const struct removal_origin origin =
		roster_removal_origin(h->desk->node->roster, wr_view(&notice));

	assert_int_equal(node_own_removal(h->desk->node, wr_view(&notice)), REMOVAL_NONE);
	assert_string_equal(origin.refused_by, "nas");
	assert_string_equal(origin.author, roster_find(h->desk->node->roster, id_of(h->lap))->name);
	struct passive both = passive_of(h->desk);

	passive_take(&both, h->lap);
	struct side *winner = roster_role(both.roster, id_of(h->desk)) ? h->desk : h->lap;

	passive_end(&both, winner);
	(void)admit_guest(h, winner, ROLE_WRITER);
	assert_int_equal(role_at(winner, h->guest), ROLE_WRITER);
	assert_int_equal(warning_about(winner, id_of(h->guest)), NO_WARNING);
	return has_taken_effect(winner, &by_desk);
}

/* ---- older releases ---- */

enum older { OLDER_REVOKES = 1, OLDER_GOES_ON = 2 };

/* The desktop acts as 0.5.0 does in these respects.  The NAS is an admin with this release. */
static bool with_older_admin(struct home *h, unsigned older)
{
	(void)decide(h->desk, MEMBER_ROLE, h->nas, ROLE_ADMIN);
	meet(h->desk, h->lap);
	meet(h->desk, h->nas);
	if (!(older & OLDER_REVOKES))
		(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	struct passive desk = passive_of(h->desk);

	if (older & OLDER_REVOKES)
		passive_write(&desk, &(struct member_record){.kind = MEMBER_REMOVE,
							     .subject = *id_of(h->lap)});
	const struct hash grant = admit_guest(h, h->lap, ROLE_WRITER);

	passive_take(&desk, h->lap);
	if (older & OLDER_GOES_ON)
		passive_write(&desk, &(struct member_record){.kind = MEMBER_ADDR,
							     .subject = *id_of(h->desk)});
	passive_end(&desk, h->nas);
	const bool counts = has_taken_effect(h->nas, &grant);
	const bool stays = counts && older == (OLDER_REVOKES | OLDER_GOES_ON);

	assert_int_equal(role_at(h->nas, h->guest), stays ? ROLE_WRITER : ROLE_NONE);
	assert_int_equal(could_read(h->guest, h->nas), stays);
	assert_int_equal(warning_about(h->nas, id_of(h->guest)),
			 stays ? WARNING_VOID_IN_FORCE : WARNING_VOID);
	approve(h->nas, id_of(h->guest));
	assert_int_equal(role_at(h->nas, h->guest), ROLE_WRITER);
	assert_int_equal(warning_about(h->nas, id_of(h->guest)), NO_WARNING);
	return counts;
}

static bool accepted_before_the_upgrade(struct home *h)
{
	return with_older_admin(h, OLDER_REVOKES | OLDER_GOES_ON);
}

static bool revoked_before_the_upgrade(struct home *h)
{
	return with_older_admin(h, OLDER_REVOKES);
}

static bool accepted_after_the_upgrade(struct home *h)
{
	return with_older_admin(h, OLDER_GOES_ON);
}

/* ---- removals and invitations ---- */

static bool removal_by_a_revoked_admin(struct home *h)
{
	(void)decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	const struct hash removal = decide(h->lap, MEMBER_REMOVE, h->nas, ROLE_NONE);
	struct passive lap = passive_of(h->lap);

	passive_end(&lap, h->desk);
	const bool is_out = has_taken_effect(h->desk, &removal);

	assert_int_equal(warning_about(h->desk, id_of(h->nas)),
			 is_out ? WARNING_REMOVED : NO_WARNING);
	if (is_out)
		approve(h->desk, id_of(h->nas));
	assert_int_equal(role_at(h->desk, h->nas), ROLE_WRITER);
	return is_out;
}

static void write_people(struct passive *p, const struct side *author,
			 const struct people_record *record)
{
	auto_wr body = {0};

	people_record_encode(&body, record);
	passive_write(p, &(struct member_record){.kind = MEMBER_PEOPLE,
						 .subject = *id_of(author),
						 .unknown = wr_view(&body)});
}

/* Nothing is concurrent here.  The result is whether the key was revoked, or only demoted. */
static bool disabled_recovery_key(struct home *h)
{
	static bool revokes;
	struct side *key = pair_add(&h->pair, "key");

	revokes = !revokes;
	(void)decide(h->desk, MEMBER_ADD, key, ROLE_NONE);
	meet(h->desk, h->lap);
	const struct people_record dismissal = {
		.action = PEOPLE_APPROVE,
		.approved = revokes ? decide(h->lap, MEMBER_REMOVE, key, ROLE_NONE)
				    : decide(h->lap, MEMBER_ROLE, key, ROLE_READER)};
	struct passive lap = passive_of(h->lap);

	write_people(&lap, h->lap, &dismissal);
	passive_end(&lap, h->desk);
	assert_int_equal(warning_about(h->lap, id_of(key)), NO_WARNING);
	assert_int_equal(warning_about(h->desk, id_of(key)), WARNING_KEY_REMOVED);
	assert_int_equal(warning_about(add(h->desk, "later", ROLE_ADMIN), id_of(key)), NO_WARNING);
	approve(h->desk, id_of(key));
	assert_int_equal(warning_about(h->desk, id_of(key)), NO_WARNING);
	assert_int_equal(role_at(h->desk, key), revokes ? ROLE_NONE : ROLE_READER);
	return revokes;
}

static bool copied_token(struct home *h)
{
	const struct people_record real = {
		.action = PEOPLE_INVITE, .id = {"token"}, .role = ROLE_READER, .uses = 2};
	struct people_record copy = real;
	struct passive lap = passive_of(h->lap);
	struct hash first;

	copy.uses = 1;
	write_people(&lap, h->lap, &copy);
	const struct hash removal = decide(h->desk, MEMBER_REMOVE, h->lap, ROLE_NONE);
	struct passive desk = passive_of(h->desk);
	struct bytes record;

	assert_true(roster_record(lap.roster, roster_records(lap.roster) - 1, &record));
	hash_blake(record, &first);
	write_people(&desk, h->desk, &real);
	passive_write(&desk, &(struct member_record){.kind = MEMBER_ADD,
						     .subject = {"stranger"},
						     .role = ROLE_WRITER,
						     .name = bytes_text("stranger"),
						     .token = real.id});
	passive_end(&desk, h->desk);
	passive_end(&lap, h->desk);
	struct people *people = node_people_get(h->desk->node);

	assert_int_equal(roster_people_find_invitation(people, &real.id)->bar, BAR_NONE);
	assert_int_equal(roster_people_missed_bar(people, &(struct device_id){"stranger"},
						  &(struct hash){{0}}),
			 BAR_ROLE_EXCEEDED);
	return memcmp(&first, &removal, sizeof(first)) < 0;
}

/* ---- admins that act apart at random ---- */

#define SIDES 5

static void act_at_random(struct side *const sides[SIDES], struct rng *rng)
{
	static const enum member_kind kinds[] = {MEMBER_ROLE, MEMBER_ROLE, MEMBER_REMOVE,
						 MEMBER_RETIRE};
	struct side *by = sides[rng_below(rng, SIDES)], *whom = sides[rng_below(rng, SIDES)];
	const enum member_kind kind = kinds[rng_below(rng, ARRAY_LEN(kinds))];
	const enum role role =
		rng_below(rng, 2) ? ROLE_ADMIN : (enum role)(ROLE_READER + rng_below(rng, 2));

	if (rng_below(rng, 3) == 0) {
		struct passive from = passive_of(by);

		passive_end(&from, whom);
	} else if (role_at(by, by) == ROLE_ADMIN && warning_about(by, id_of(whom)) != NO_WARNING) {
		approve(by, id_of(whom));
	} else {
		(void)!members_decide(by, kind, whom, kind == MEMBER_ROLE ? role : ROLE_NONE);
	}
}

/* Give every device every record, until none writes another. */
static void exchange_all(struct side *const sides[SIDES])
{
	for (uint32_t round = 0, count = 0; count != members_records(sides[0]); round++) {
		assert_true(round < 8);
		count = members_records(sides[0]);
		for (uint32_t k = 0; k < 2 * SIDES; k++) {
			struct passive from = passive_of(sides[k % SIDES]);

			passive_end(&from, sides[(k + 1) % SIDES]);
		}
	}
}

static void test_admins_come_to_rest(void **state)
{
	uint32_t undone = 0;

	(void)state;
	for (uint64_t seed = 0; seed < 60; seed++) {
		struct pair pair;
		struct side *sides[SIDES] = {&pair.a, &pair.b};
		struct roster_warning w;
		struct rng rng;

		rng_init_number(&rng, seed);
		members_init(&pair, MEMBERS_NEW);
		pair_let_in(&pair.a, &pair.b, ROLE_ADMIN);
		for (uint32_t k = 2; k < SIDES; k++)
			sides[k] = add(&pair.a, "member", k == 2 ? ROLE_ADMIN : ROLE_READER);
		exchange_all(sides);
		for (uint32_t step = 0; step < 30; step++)
			act_at_random(sides, &rng);
		exchange_all(sides);
		for (uint32_t k = 0; k < SIDES; k++) {
			struct roster *r = sides[k]->node->roster;

			assert_false(roster_undo_is_due(r));
			if (role_at(sides[k], sides[k]) != ROLE_ADMIN ||
			    roster_void_is_void_admin(r, ROSTER_SELF))
				continue;
			for (uint32_t cursor = 0; roster_warning_next(r, &cursor, &w);) {
				assert_int_not_equal(w.kind, WARNING_VOID_IN_FORCE);
				undone += w.kind == WARNING_VOID;
			}
		}
		pair_fini(&pair);
	}
	assert_true(undone > 0);
}

static void run_scenario(void **state)
{
	in_both_orders(*(scenario **)*state);
}

#define SCENARIO(f)                                                                                \
	{                                                                                          \
		.name = #f, .test_func = run_scenario, .initial_state = &(scenario *)              \
		{                                                                                  \
			f                                                                          \
		}                                                                                  \
	}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENARIO(admission),
		SCENARIO(promotion_of_a_reader),
		SCENARIO(chain_that_covers_its_tracks),
		SCENARIO(guest_that_revokes_itself),
		SCENARIO(no_key_before_the_undoing),
		SCENARIO(two_admins_at_once),
		SCENARIO(undoing_beside_a_demotion),
		SCENARIO(void_admin_undoes_nothing),
		SCENARIO(readmission_beside_a_revocation),
		SCENARIO(retirement),
		SCENARIO(promotion_beside_a_demotion),
		SCENARIO(leaving_after_a_void_promotion),
		SCENARIO(mutual_revocation),
		SCENARIO(accepted_before_the_upgrade),
		SCENARIO(revoked_before_the_upgrade),
		SCENARIO(accepted_after_the_upgrade),
		SCENARIO(removal_by_a_revoked_admin),
		SCENARIO(disabled_recovery_key),
		SCENARIO(copied_token),
		cmocka_unit_test(test_admins_come_to_rest),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
