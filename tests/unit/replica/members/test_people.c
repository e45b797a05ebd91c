// SPDX-License-Identifier: MIT
/* test_people.c - invitations in the roster: single rules, and a simulation of admins apart */
#include "base/cleanup.h"
#include "fake_suite.h"
#include "members.h"
#include "replica/node_impl.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/peers/node_people.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define ADMINS 3
#define HIRES 3
#define ADMITTED 0
#define NO_VERDICT (-1) /* the joiner would try another admin */

struct team {
	struct pair pair;
	struct side *admins[ADMINS], *hires[HIRES];
};

struct ticket {
	struct side *issuer;
	uint8_t secret[KEY_LEN];
	struct hash token;
};

static const struct device_id *id_of(const struct side *s)
{
	return &s->config.device.pub;
}

static void restart(struct side *s)
{
	members_install(s, MEMBERS_NEW);
}

static void meet(struct side *x, struct side *y)
{
	(void)members_meet(x, y);
	pair_unlink(x->pair);
}

static void meet_all(struct team *t)
{
	for (int k = 0; k < ADMINS; k++)
		meet(t->admins[k], t->admins[(k + 1) % ADMINS]);
}

static void team_init(struct team *t)
{
	members_init(&t->pair, MEMBERS_NEW);
	t->admins[0] = &t->pair.a;
	t->admins[1] = &t->pair.b;
	t->admins[2] = pair_add(&t->pair, "third");
	for (int k = 1; k < ADMINS; k++)
		pair_let_in(t->admins[0], t->admins[k], ROLE_ADMIN);
	for (int k = 0; k < HIRES; k++)
		t->hires[k] = pair_add(&t->pair, "hire");
	meet_all(t);
}

static struct ticket invite_as(struct side *by, enum role role, uint32_t uses,
			       const struct device_id *only_for)
{
	struct ticket ticket = {.issuer = by, .secret = "....the secret"};
	struct event ev = {.kind = EV_INVITE,
			   .invite = {.role = role,
				      .expires_ms = INT64_MAX,
				      .more = (uint16_t)(uses - 1),
				      .only_for = only_for}};
	const uint32_t number = ++by->pair->seeds;

	memcpy(ticket.secret, &number, sizeof(number));
	memcpy(ev.invite.secret, ticket.secret, KEY_LEN);
	hash_blake(BYTES_OF(ticket.secret), &ticket.token);
	assert_int_equal(pair_step(by, &ev), ERR_OK);
	return ticket;
}

static struct ticket invite_only(struct side *by, uint32_t uses, const struct device_id *only_for)
{
	return invite_as(by, ROLE_WRITER, uses, only_for);
}

static struct ticket invite(struct side *by, uint32_t uses)
{
	return invite_only(by, uses, NULL);
}

static struct ticket invite_unrecorded(struct side *by, uint16_t uses)
{
	struct ticket ticket = {.issuer = by, .secret = "an old secret"};

	hash_blake(BYTES_OF(ticket.secret), &ticket.token);
	members_invite_unrecorded(by, ticket.secret, INT64_MAX, uses);
	return ticket;
}

static void write_record(struct side *by, const struct people_record *record)
{
	assert_int_equal(pair_step(by, &(struct event){.kind = EV_INVITE, .invite.record = record}),
			 ERR_OK);
}

static void cancel(struct side *by, const struct ticket *ticket)
{
	write_record(by, &(struct people_record){.action = PEOPLE_CANCEL, .id = ticket->token});
}

static void set_role(struct side *by, const struct side *whom, enum role role)
{
	assert_int_equal(members_decide(by, role ? MEMBER_ROLE : MEMBER_REMOVE, whom, role),
			 ERR_OK);
}

/* Connect a device with an empty store to an admin.  Its JOIN is then in the queue. */
static void begin_join(struct side *hire, struct side *admin, const struct ticket *ticket)
{
	struct pair *p = hire->pair;

	pair_unlink(p);
	pair_stop(hire);
	hire->frames_count = 0;
	hire->refused = 0;
	pair_start(hire);
	p->ends[0] = admin;
	p->ends[1] = hire;
	p->issuer = admin == ticket->issuer ? NULL : id_of(ticket->issuer);
	pair_link_to_join(p, ticket->secret);
	p->issuer = NULL;
}

/* Returns ADMITTED, NO_VERDICT or the code of the refusal. */
static int join(struct side *hire, struct side *admin, const struct ticket *ticket)
{
	begin_join(hire, admin, ticket);
	pair_run(hire->pair);
	pair_unlink(hire->pair);
	if (node_is_member(hire->node))
		return ADMITTED;
	assert_int_equal(members_records(hire), 0);
	return hire->refused ? (int)hire->refused : NO_VERDICT;
}

static enum people_bar missed_bar(struct side *admin, const struct side *hire)
{
	struct hash admission;

	return roster_people_missed_bar(node_people_get(admin->node), id_of(hire), &admission);
}

/* ---- single rules ---- */

static void test_only_a_later_invitation_readmits(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	struct side *ann = t.admins[0], *bob = t.admins[1], *old = t.admins[2], *eve = t.hires[0];
	const struct ticket first = invite(ann, 1), earlier = invite(ann, 9);
	const struct ticket late = invite_unrecorded(old, 9);

	assert_int_equal(join(eve, ann, &first), ADMITTED);
	set_role(ann, eve, ROLE_NONE);
	const struct ticket concurrent = invite(bob, 9), later = invite(ann, 1);

	meet_all(&t);
	assert_int_equal(join(t.hires[1], ann, &late), NO_VERDICT);
	restart(old);
	meet_all(&t);
	for (int k = 0; k < ADMINS; k++) {
		assert_int_equal(join(eve, t.admins[k], &earlier), REFUSE_REVOKED);
		assert_int_equal(join(eve, t.admins[k], &concurrent), REFUSE_REVOKED);
		assert_int_equal(join(eve, t.admins[k], &late), REFUSE_REVOKED);
	}
	assert_int_equal(join(t.hires[1], ann, &late), ADMITTED);
	assert_int_equal(join(eve, bob, &later), ADMITTED);
	assert_int_equal(missed_bar(bob, eve), BAR_NONE);
	assert_null(memmem(bob->journal.at, bob->journal.len, later.secret, KEY_LEN));
	pair_fini(&t.pair);
}

static void test_an_offer_admits_one_device_at_any_admin(void **state)
{
	struct node_people_offer listed;
	struct team t;

	(void)state;
	team_init(&t);
	struct side *ann = t.admins[0], *bob = t.admins[1], *laptop = t.hires[0];
	const struct ticket offer = invite_only(ann, 1, id_of(laptop));

	(void)invite(ann, 1);
	meet_all(&t);
	restart(ann);
	assert_true(node_people_next_offer(ann->node, 0, &(uint32_t){0}, &listed));
	assert_memory_equal(listed.secret, offer.secret, KEY_LEN);
	assert_false(node_people_next_offer(bob->node, 0, &(uint32_t){0}, &listed));
	assert_int_equal(join(t.hires[1], ann, &offer), REFUSE_UNKNOWN);
	for (int k = 1; k < ADMINS; k++)
		assert_int_equal(join(t.hires[1], t.admins[k], &offer), NO_VERDICT);
	assert_int_equal(join(laptop, bob, &offer), ADMITTED);
	meet_all(&t);
	assert_false(node_people_next_offer(ann->node, 0, &(uint32_t){0}, &listed));
	pair_fini(&t.pair);
}

static void test_another_admin_keeps_the_limits_of_an_offer(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	struct side *ann = t.admins[0], *bob = t.admins[1], *later = t.admins[2];

	set_role(ann, later, ROLE_WRITER);
	meet_all(&t);
	const struct ticket withdrawn = invite_only(ann, 1, id_of(t.hires[0])),
			    of_bob = invite_only(bob, 1, id_of(t.hires[0])),
			    as_admin = invite_as(ann, ROLE_ADMIN, 1, id_of(t.hires[1])),
			    good = invite_only(ann, 1, id_of(t.hires[2]));

	cancel(ann, &withdrawn);
	meet_all(&t);
	set_role(ann, bob, ROLE_WRITER);
	set_role(ann, later, ROLE_ADMIN);
	meet_all(&t);
	assert_int_equal(join(t.hires[0], later, &withdrawn), REFUSE_REVOKED);
	assert_int_equal(join(t.hires[0], later, &of_bob), REFUSE_ROLE);
	assert_int_equal(join(t.hires[1], later, &as_admin), NO_VERDICT);
	assert_int_equal(node_role(later->node, id_of(t.hires[1])), ROLE_NONE);
	assert_int_equal(join(t.hires[2], later, &good), ADMITTED);
	assert_int_equal(join(t.hires[1], ann, &as_admin), ADMITTED);
	pair_fini(&t.pair);
}

static void test_invitations_end_with_the_role(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	struct side *ann = t.admins[0], *bob = t.admins[1];
	const struct ticket of_bob = invite(bob, 9), of_ann = invite(ann, 9);

	meet_all(&t);
	cancel(bob, &of_ann);
	set_role(ann, bob, ROLE_WRITER);
	assert_int_equal(join(t.hires[0], t.admins[2], &of_bob), ADMITTED);
	meet_all(&t);
	assert_int_equal(missed_bar(ann, t.hires[0]), BAR_ISSUER_DEMOTED);
	assert_int_equal(join(t.hires[1], ann, &of_ann), REFUSE_REVOKED);
	set_role(ann, bob, ROLE_ADMIN);
	meet_all(&t);
	for (int k = 0; k < ADMINS; k++)
		assert_int_equal(join(t.hires[1], t.admins[k], &of_bob), REFUSE_ROLE);
	pair_fini(&t.pair);
}

static void test_a_signature_fits_one_session(void **state)
{
	auto_wr copied = {0};
	struct team t;

	(void)state;
	team_init(&t);
	const struct ticket ticket = invite(t.admins[0], 1);

	meet_all(&t);
	begin_join(t.hires[0], t.admins[1], &ticket);
	assert_int_equal(t.pair.queue[0].at[0], WIRE_JOIN);
	wr_raw(&copied, t.pair.queue[0].at, t.pair.queue[0].len);
	begin_join(t.hires[0], t.admins[1], &ticket);
	pair_forget(&t.pair);
	pair_send(t.admins[1], wr_view(&copied));
	pair_run(&t.pair);
	assert_int_equal(node_role(t.admins[1]->node, id_of(t.hires[0])), ROLE_NONE);
	pair_fini(&t.pair);
}

/* A revoked admin copies the public part of a later invitation into its own roster. */
static void test_the_joiner_verifies_the_issuer(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	struct side *ann = t.admins[0], *bob = t.admins[1], *hire = t.hires[0];

	set_role(ann, bob, ROLE_NONE);
	const struct ticket ticket = invite(ann, 1);

	write_record(
		bob,
		&roster_people_find_invitation(node_people_get(ann->node), &ticket.token)->terms);
	const uint32_t sent = hire->did[ACT_SEND];

	assert_int_equal(join(hire, bob, &ticket), NO_VERDICT);
	assert_int_equal(node_role(bob->node, id_of(hire)), ROLE_WRITER);
	assert_int_equal(hire->did[ACT_SEND] - sent, 1); /* the JOIN */
	pair_fini(&t.pair);
}

/* Any device may ask to join, and send records first. */
static void test_a_revoked_admin_cannot_deliver_a_backdated_record(void **state)
{
	auto_wr list = {0};
	auto_wr message = {0};
	struct bytes record;
	struct team t;

	(void)state;
	team_init(&t);
	struct side *ann = t.admins[0], *bob = t.admins[1];
	const uint32_t shared = members_records(bob);

	set_role(ann, bob, ROLE_NONE);
	set_role(bob, ann, ROLE_NONE);
	assert_true(roster_record(bob->node->roster, shared, &record));
	wr_u32(&list, (uint32_t)record.len);
	wr_bytes(&list, record);
	wire_encode(&message,
		    &(struct wire_message){.type = WIRE_ROSTER, .roster = {1, wr_view(&list)}});
	const uint32_t before = members_records(ann);

	begin_join(t.hires[0], ann, &(struct ticket){.issuer = ann});
	pair_forget(&t.pair);
	pair_send(ann, wr_view(&message));
	pair_run(&t.pair);
	assert_int_equal(members_records(ann), before);
	pair_fini(&t.pair);
}

static void import_roster(struct side *to, const struct side *from)
{
	auto_wr list = {0}, message = {0};
	struct bytes record;
	uint32_t count = 0;

	for (; roster_record(from->node->roster, count, &record); count++) {
		wr_u32(&list, (uint32_t)record.len);
		wr_bytes(&list, record);
	}
	wire_encode(&message,
		    &(struct wire_message){.type = WIRE_ROSTER, .roster = {count, wr_view(&list)}});
	struct event ev = {
		.kind = EV_ROSTER, .peer = NODE_IMPORT_PEER, .message.bytes = wr_view(&message)};

	assert_int_equal(pair_step(to, &ev), ERR_OK);
}

/* A demoted admin appoints another.  That counts if its record happens to sort first. */
static void test_the_issuer_must_vouch_for_a_stand_in(void **state)
{
	bool has_counted = false;

	(void)state;
	for (int attempt = 0; !has_counted; attempt++) {
		struct team t;

		assert_true(attempt < 64);
		team_init(&t);
		struct side *ann = t.admins[0], *bob = t.admins[1], *third = t.admins[2];

		set_role(ann, third, ROLE_WRITER);
		meet_all(&t);
		pair_wait(&t.pair, (uint64_t)attempt * MEMBERS_SECOND);
		set_role(ann, bob, ROLE_WRITER);
		const struct ticket ticket = invite(ann, 9);

		set_role(bob, third, ROLE_ADMIN);
		meet(bob, third);
		import_roster(third, ann); /* If they met, ann would undo the appointment. */
		has_counted = node_role(third->node, id_of(third)) == ROLE_ADMIN;
		assert_int_equal(join(t.hires[0], third, &ticket), NO_VERDICT);
		meet_all(&t);
		set_role(ann, third, ROLE_ADMIN);
		meet_all(&t);
		assert_int_equal(join(t.hires[1], third, &ticket), ADMITTED);
		pair_fini(&t.pair);
	}
}

/* ---- admins who invite, admit, cancel and revoke while apart ---- */

#define FACTS_MAX 64
#define STEPS 60

/* The oracle knows only what each admin did, and which of those facts each has heard of. */
struct fact {
	enum { INVITED, CANCELLED, JOINED, REVOKED } kind;
	uint32_t invitation, hire; /* invitation is the index of a fact */
	uint64_t known; /* to its author */
	uint32_t uses;
	struct ticket ticket;
};

struct world {
	struct team team;
	struct rng rng;
	unsigned seed;
	struct fact facts[FACTS_MAX];
	uint32_t count;
	uint64_t known[ADMINS];
};

enum verdict { MUST_ADMIT, MUST_REFUSE, EITHER, VERDICTS };
static unsigned verdicts[VERDICTS], reports;

static bool has(uint64_t set, uint32_t member)
{
	return (set >> member) & 1;
}

static void add_fact(struct world *w, uint32_t admin, struct fact fact)
{
	assert(w->count < FACTS_MAX);
	fact.known = w->known[admin];
	w->known[admin] |= UINT64_C(1) << w->count;
	w->facts[w->count++] = fact;
}

static uint32_t users_of(const struct world *w, uint32_t invitation, uint64_t known)
{
	uint32_t users = 0;

	for (uint32_t k = 0; k < w->count; k++)
		if (has(known, k) && w->facts[k].kind == JOINED &&
		    w->facts[k].invitation == invitation)
			users |= 1U << w->facts[k].hire;
	return users;
}

static enum verdict judge(const struct world *w, uint64_t known, uint32_t invitation, uint32_t hire)
{
	const struct fact *i = &w->facts[invitation];
	const uint32_t users = users_of(w, invitation, known);
	enum verdict verdict = MUST_ADMIT;

	if (!has(known, invitation) || (uint32_t)__builtin_popcount(users) >= i->uses)
		return MUST_REFUSE;
	for (uint32_t k = 0; k < w->count; k++) {
		const struct fact *f = &w->facts[k];

		if (has(known, k) && f->kind == CANCELLED && f->invitation == invitation)
			return MUST_REFUSE;
		if (!has(known, k) || f->kind != REVOKED || has(i->known, k))
			continue;
		if (f->hire == hire || has(users_of(w, invitation, f->known), f->hire))
			return MUST_REFUSE;
		if (has(users, f->hire)) /* that revocation and that use were concurrent */
			verdict = EITHER;
	}
	return verdict;
}

static void try_join(struct world *w, uint32_t admin, uint32_t invitation, uint32_t hire)
{
	const struct ticket *ticket = &w->facts[invitation].ticket;
	struct side *by = w->team.admins[admin];
	const enum verdict verdict = judge(w, w->known[admin], invitation, hire);
	const int result = join(w->team.hires[hire], by, ticket);

	if (verdict == (result == ADMITTED ? MUST_REFUSE : MUST_ADMIT))
		print_error("seed %u: admin %u answers %d\n", w->seed, admin, result);
	assert_int_not_equal(verdict, result == ADMITTED ? MUST_REFUSE : MUST_ADMIT);
	verdicts[verdict]++;
	if (result == ADMITTED)
		add_fact(w, admin,
			 (struct fact){.kind = JOINED, .invitation = invitation, .hire = hire});
}

static uint32_t below(struct world *w, uint32_t bound)
{
	return (uint32_t)rng_below(&w->rng, bound);
}

static void act(struct world *w)
{
	const uint32_t admin = below(w, ADMINS), other = (admin + 1) % ADMINS,
		       hire = below(w, HIRES);
	const uint32_t choice = w->count ? below(w, 16) : 0, uses = 1 + below(w, 2);
	uint32_t i = w->count ? w->count - 1 - below(w, MIN(w->count, 4U)) : 0;
	struct side *by = w->team.admins[admin];

	while (w->facts[i].kind != INVITED)
		i--;
	if (choice < 2) {
		add_fact(w, admin,
			 (struct fact){.kind = INVITED, .uses = uses, .ticket = invite(by, uses)});
	} else if (choice < 6) {
		meet(by, w->team.admins[other]);
		w->known[admin] |= w->known[other];
		w->known[other] = w->known[admin];
	} else if (choice == 6) {
		restart(by); /* a crash */
	} else if (choice == 7 && has(w->known[admin], i)) {
		cancel(by, &w->facts[i].ticket);
		add_fact(w, admin, (struct fact){.kind = CANCELLED, .invitation = i});
	} else if (node_role(by->node, id_of(w->team.hires[hire])) == ROLE_NONE) {
		try_join(w, admin, i, hire);
	} else if (choice < 11) {
		set_role(by, w->team.hires[hire], ROLE_NONE);
		add_fact(w, admin, (struct fact){.kind = REVOKED, .hire = hire});
	}
}

/* All admins agree on the members, and no invitation has brought in too many without a report. */
static void check_end(struct world *w)
{
	struct team *t = &w->team;
	uint32_t unreported[FACTS_MAX] = {0};

	meet_all(t);
	for (uint32_t hire = 0; hire < HIRES; hire++) {
		const enum role role = node_role(t->admins[0]->node, id_of(t->hires[hire]));
		const enum people_bar bar = missed_bar(t->admins[0], t->hires[hire]);
		uint32_t joins = 0, i = 0;

		for (int k = 1; k < ADMINS; k++)
			assert_int_equal(node_role(t->admins[k]->node, id_of(t->hires[hire])),
					 role);
		assert_int_equal(missed_bar(t->admins[1], t->hires[hire]), bar);
		reports += bar != BAR_NONE;
		for (uint32_t k = 0; k < w->count; k++) {
			if (w->facts[k].kind != JOINED || w->facts[k].hire != hire)
				continue;
			joins++;
			i = w->facts[k].invitation;
		}
		unreported[i] += joins == 1 && role != ROLE_NONE && bar == BAR_NONE;
		assert_true(unreported[i] <= w->facts[i].uses);
	}
}

static void test_admins_apart(void **state)
{
	const char *full = getenv("PEERFS_FULL");
	static struct world w;

	(void)state;
	for (unsigned seed = 1; seed <= (full && full[0] ? 5000U : 60U); seed++) {
		w = (struct world){.seed = seed};
		rng_init(&w.rng, (uint8_t[32]){(uint8_t)seed, (uint8_t)(seed >> 8)});
		team_init(&w.team);
		for (uint32_t steps = STEPS - below(&w, STEPS / 2); steps > 0; steps--)
			act(&w);
		check_end(&w);
		pair_fini(&w.team.pair);
	}
	print_message("%u admissions, %u refusals, %u reports\n", verdicts[MUST_ADMIT],
		      verdicts[MUST_REFUSE], reports);
	assert_true(verdicts[MUST_ADMIT] && verdicts[MUST_REFUSE] && reports);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_a_later_invitation_readmits),
		cmocka_unit_test(test_an_offer_admits_one_device_at_any_admin),
		cmocka_unit_test(test_another_admin_keeps_the_limits_of_an_offer),
		cmocka_unit_test(test_invitations_end_with_the_role),
		cmocka_unit_test(test_a_signature_fits_one_session),
		cmocka_unit_test(test_the_joiner_verifies_the_issuer),
		cmocka_unit_test(test_a_revoked_admin_cannot_deliver_a_backdated_record),
		cmocka_unit_test(test_the_issuer_must_vouch_for_a_stand_in),
		cmocka_unit_test(test_admins_apart),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
