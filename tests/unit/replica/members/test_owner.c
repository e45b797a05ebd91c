// SPDX-License-Identifier: MIT
/* test_owner.c - the records of an owner key, and each device's pin; tests/model has the rule */
#include "base/cleanup.h"
#include "base/rng.h"
#include "fake_suite.h"
#include "replica/members/ancestry.h"
#include "replica/members/roster_owner.h"
#include "replica/members/roster_recovery.h"
#include "replica/members/roster_warning.h"
#include "replica/members/seats.h"
#include "replica/parts/peers/admit.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>

enum name { DESK, LAP, NAS, KEY, SECOND_KEY, GUEST, LATER_KEY, NAMES };

static struct device {
	struct sign_pair pair;
	struct kv *kv;
	struct roster *roster;
} all[NAMES];

static const struct device_id *id(enum name name)
{
	return &all[name].pair.pub;
}

static struct hash add(enum name to, struct bytes record)
{
	struct hash hash;
	bool is_new;

	assert_int_equal(roster_add(all[to].roster, record, &is_new), ERR_OK);
	hash_blake(record, &hash);
	return hash;
}

static void tell(enum name from, enum name to)
{
	struct bytes record;

	for (uint32_t k = 0; roster_record(all[from].roster, k, &record); k++)
		(void)add(to, record);
}

static struct hash say(enum name author, struct member_record m)
{
	auto_wr record = {0};

	assert_int_equal(roster_write(all[author].roster, &m, 1, &record), ERR_OK);
	return add(author, wr_view(&record));
}

static struct hash decide(enum name author, uint8_t kind, enum name subject, enum role role)
{
	const bool is_key = subject == KEY || subject == SECOND_KEY || subject == LATER_KEY;

	return say(author,
		   (struct member_record){.kind = kind,
					  .subject = *id(subject),
					  .role = (uint8_t)role,
					  .name = bytes_text("name"),
					  .rules = RULES_SUPPORTED,
					  .token = is_key ? ROSTER_SHEET : (struct hash){{0}}});
}

static struct hash make_key(enum name author, enum owner_action action, enum name key)
{
	auto_wr record = {0};

	assert_int_equal(roster_owner_write_key(all[author].roster, action,
						&(struct owner_record){.key = *id(key)}, 1,
						&record),
			 ERR_OK);
	return add(author, wr_view(&record));
}

static void trust(enum name device, const struct hash *owner)
{
	auto_wr record = {0};

	assert_int_equal(roster_owner_write_pin(all[device].roster, owner, 1, &record), ERR_OK);
	(void)add(device, wr_view(&record));
}

/* Return the owner key that a device trusts, or NAMES. */
static enum name pin_of(enum name device)
{
	enum name key = DESK;

	while (key < NAMES && !roster_owner_is(all[device].roster, id(key)))
		key++;
	return key;
}

static enum doubt_cause find_cause(enum name on, struct owner_doubt *ret)
{
	struct people *people = roster_people_new(all[on].roster);
	const enum doubt_cause cause = roster_recovery_find_doubt(all[on].roster, people, ret);

	roster_people_free(people);
	return cause;
}

static bool find_doubt(enum name on, struct owner_doubt *ret)
{
	return find_cause(on, ret) >= DOUBT_RETIRED_FOR_SELF;
}

/* DESK and LAP are admins, NAS is a writer, and both keys are ordinary ones. */
static int set_up(void **state)
{
	struct folder_id folder;
	auto_wr record = {0};
	struct hash hash;

	(void)state;
	seal_use_fake(true);
	for (enum name k = DESK; k < NAMES; k++)
		sign_pair_init(&all[k].pair, (uint8_t[32]){(uint8_t)(k + 1)});
	member_encode(&record,
		      &(struct member_record){.kind = MEMBER_FOUND,
					      .author = *id(DESK),
					      .subject = *id(DESK),
					      .name = bytes_text("desk"),
					      .text = bytes_text("docs")},
		      &all[DESK].pair);
	hash_blake(wr_view(&record), &hash);
	memcpy(folder.b, hash.b, HASH_LEN);
	for (enum name k = DESK; k < NAMES; k++) {
		all[k].kv = kv_new_map();
		all[k].roster = roster_new(all[k].kv, &folder, &all[k].pair);
	}
	(void)add(DESK, wr_view(&record));
	for (enum name k = LAP; k < GUEST; k++)
		(void)decide(DESK, MEMBER_ADD, k, k == NAS ? ROLE_WRITER : ROLE_ADMIN);
	for (enum name k = DESK; k <= NAS; k++)
		(void)decide(DESK, MEMBER_RULES, k, ROLE_NONE);
	tell(DESK, LAP);
	tell(DESK, NAS);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	for (enum name k = DESK; k < NAMES; k++) {
		roster_free(all[k].roster);
		kv_free_map(all[k].kv);
	}
	return 0;
}

/* ---- bodies ---- */

static void a_body_has_one_valid_form(void **state)
{
	const size_t head = 2 * HASH_LEN + SIG_LEN;
	struct owner_record o = {.under = {{1}}, .key = *id(KEY)}, read;
	auto_wr members = {0}, body = {0};

	(void)state;
	owner_record_add_member(&members, &(struct device_id){{2}}, ROLE_HELPER);
	owner_record_add_member(&members, &(struct device_id){{1}}, ROLE_ADMIN);
	owner_record_sort(&members);
	o.members = wr_view(&members);
	owner_record_encode(&body, MEMBER_OWNER, &o);
	assert_int_equal(body.len, head + 2 * OWNER_ENTRY_LEN);
	for (size_t len = 0; len <= body.len; len++)
		assert_int_equal(
			owner_record_decode(MEMBER_OWNER, (struct bytes){body.at, len}, &read),
			len == body.len || len == head + OWNER_ENTRY_LEN ? ERR_OK : ERR_MALFORMED);
	assert_int_equal(owner_record_role(read.members, &(struct device_id){{1}}), ROLE_ADMIN);
	assert_int_equal(owner_record_role(read.members, &(struct device_id){{2}}), ROLE_HELPER);
	assert_int_equal(owner_record_role(read.members, &(struct device_id){{3}}), ROLE_NONE);
	const struct {
		size_t at;
		uint8_t value;
	} flaws[] = {
		{body.len - 1, ROLE_NONE}, {body.len - 1, ROLE_ADMIN + 1}, {head, 2}, {head, 3}};

	for (size_t k = 0; k < ARRAY_LEN(flaws); k++) {
		const uint8_t right = body.at[flaws[k].at];

		body.at[flaws[k].at] = flaws[k].value;
		assert_int_equal(owner_record_decode(MEMBER_OWNER, wr_view(&body), &read),
				 ERR_MALFORMED);
		body.at[flaws[k].at] = right;
	}
}

static void a_list_has_at_most_as_many_entries_as_a_folder_has_members(void **state)
{
	struct owner_record read;
	auto_wr body = {0};

	(void)state;
	wr_bytes(&body, BYTES_OF(id(KEY)->b));
	for (uint32_t k = 1; k <= MEMBERS_MAX + 1; k++) {
		owner_record_add_member(&body, &(struct device_id){{(uint8_t)(k >> 8), (uint8_t)k}},
					ROLE_READER);
		assert_int_equal(owner_record_decode(MEMBER_RECOVER, wr_view(&body), &read),
				 k <= MEMBERS_MAX ? ERR_OK : ERR_MALFORMED);
	}
}

static void an_appointment_serves_one_author_and_one_key(void **state)
{
	struct owner_record o = {.under = make_key(DESK, OWNER_FIRST, KEY), .key = *id(SECOND_KEY)};
	auto_wr record = {0};

	(void)state;
	tell(DESK, LAP);
	owner_record_appoint(&o, id(DESK), &all[KEY].pair);
	assert_int_equal(roster_owner_write_key(all[LAP].roster, OWNER_SUCCEED, &o, 1, &record),
			 ERR_FORGED);
	assert_int_equal(roster_owner_write_key(all[DESK].roster, OWNER_SUCCEED, &o, 1, &record),
			 ERR_OK);
	(void)add(LAP, wr_view(&record));
	assert_int_equal(pin_of(LAP), SECOND_KEY);
	assert_int_equal(roster_owner_write_pin(all[LAP].roster, &o.under, 1, &record), ERR_EXIST);
	o.key = *id(GUEST);
	assert_false(owner_record_is_appointed(&o, id(DESK), id(KEY)));
}

/* ---- pins ---- */

static void only_the_longest_serving_admin_makes_the_first_key(void **state)
{
	const struct roster_member *member;

	(void)state;
	assert_int_equal(roster_owner_obstacle(all[LAP].roster, OWNER_FIRST, &member),
			 OBSTACLE_NOT_SENIOR);
	assert_true(device_equal(&member->device, id(DESK)));
	(void)make_key(LAP, OWNER_REPLACE, SECOND_KEY);
	tell(LAP, NAS);
	assert_int_equal(pin_of(NAS), NAMES);
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, NAS);
	assert_int_equal(pin_of(NAS), KEY);
}

static void a_stolen_founder_cannot_backdate_another_key(void **state)
{
	(void)state;
	(void)decide(LAP, MEMBER_REMOVE, DESK, ROLE_NONE);
	(void)make_key(LAP, OWNER_FIRST, KEY);
	tell(LAP, NAS);
	const struct hash forged = make_key(DESK, OWNER_FIRST, SECOND_KEY);

	trust(DESK, &forged);
	(void)decide(DESK, MEMBER_REMOVE, LAP, ROLE_NONE);
	tell(DESK, NAS);
	assert_int_equal(pin_of(NAS), KEY);
	assert_int_equal(roster_role(all[NAS].roster, id(DESK)), ROLE_NONE);
	assert_int_equal(roster_role(all[NAS].roster, id(LAP)), ROLE_ADMIN);
}

static void a_joiner_and_a_paper_get_the_key_that_has_replaced_another(void **state)
{
	struct owner_key theirs;

	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	const struct hash second = make_key(DESK, OWNER_REPLACE, SECOND_KEY);

	assert_int_equal(pin_of(DESK), KEY);
	trust(DESK, &second);
	(void)decide(DESK, MEMBER_ADD, GUEST, ROLE_WRITER);
	tell(DESK, GUEST);
	tell(DESK, SECOND_KEY);
	tell(DESK, NAS);
	assert_int_equal(pin_of(GUEST), SECOND_KEY);
	assert_int_equal(pin_of(SECOND_KEY), SECOND_KEY);
	assert_int_equal(pin_of(NAS), KEY);
	assert_null(roster_owner_next_rival(all[GUEST].roster, &(uint32_t){0}, &theirs));
	assert_non_null(roster_owner_next_rival(all[NAS].roster, &(uint32_t){0}, &theirs));
	assert_memory_equal(&theirs.record, &second, sizeof(second));
}

/* LAP admits NAS again as if it were a recovery key, and makes that the owner key. */
static void a_device_is_not_its_own_pin(void **state)
{
	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, NAS);
	(void)decide(LAP, MEMBER_REMOVE, NAS, ROLE_NONE);
	(void)say(LAP, (struct member_record){.kind = MEMBER_ADD,
					      .subject = *id(NAS),
					      .role = ROLE_ADMIN,
					      .name = bytes_text("name"),
					      .token = ROSTER_SHEET});
	(void)make_key(LAP, OWNER_REPLACE, NAS);
	tell(LAP, NAS);
	assert_int_equal(pin_of(NAS), KEY);
}

static void a_device_gets_the_pin_of_the_paper_that_admits_it(void **state)
{
	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	const struct hash second = make_key(DESK, OWNER_REPLACE, SECOND_KEY);

	trust(DESK, &second);
	tell(DESK, SECOND_KEY);
	(void)decide(SECOND_KEY, MEMBER_ADD, GUEST, ROLE_ADMIN);
	tell(SECOND_KEY, GUEST);
	assert_int_equal(pin_of(GUEST), SECOND_KEY);
	assert_int_equal(roster_role(all[GUEST].roster, id(KEY)), ROLE_NONE);
}

/* In the thief's line, the paper would take the thief for an admin, and give it every key. */
static void a_thief_cannot_capture_an_ordinary_paper(void **state)
{
	(void)state;
	(void)decide(DESK, MEMBER_REMOVE, LAP, ROLE_NONE);
	(void)decide(LAP, MEMBER_REMOVE, DESK, ROLE_NONE);
	(void)make_key(LAP, OWNER_REPLACE, SECOND_KEY);
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(LAP, DESK);
	tell(DESK, SECOND_KEY);
	assert_int_equal(pin_of(SECOND_KEY), KEY);
	assert_int_equal(roster_role(all[SECOND_KEY].roster, id(LAP)), ROLE_NONE);
}

/* LAP knows the ID of GUEST, and admits it in advance: as a device, and as its own owner key. */
static void an_inviter_knows_which_joiner_a_thief_has_prepared(void **state)
{
	for (int as_paper = 0; as_paper <= 1; as_paper++) {
		(void)make_key(DESK, OWNER_FIRST, KEY);
		tell(DESK, LAP);
		(void)decide(DESK, MEMBER_REMOVE, LAP, ROLE_NONE);
		if (!as_paper) {
			const struct hash forged = make_key(LAP, OWNER_REPLACE, SECOND_KEY);

			trust(LAP, &forged);
		}
		(void)say(LAP, (struct member_record){.kind = MEMBER_ADD,
						      .subject = *id(GUEST),
						      .role = ROLE_ADMIN,
						      .name = bytes_text("name"),
						      .token = as_paper ? ROSTER_SHEET
									: (struct hash){{0}}});
		if (as_paper)
			(void)make_key(LAP, OWNER_REPLACE, GUEST);
		assert_false(roster_owner_would_mislead(all[DESK].roster, id(GUEST)));
		tell(LAP, DESK);
		assert_true(roster_owner_would_mislead(all[DESK].roster, id(GUEST)));
		assert_false(roster_owner_would_mislead(all[DESK].roster, id(NAS)));
		tell(DESK, GUEST);
		assert_int_equal(pin_of(GUEST), as_paper ? GUEST : SECOND_KEY);
		assert_int_equal(tear_down(state), 0);
		assert_int_equal(set_up(state), 0);
	}
}

static void a_former_member_can_return_after_the_key_was_replaced(void **state)
{
	const struct hash first = make_key(DESK, OWNER_FIRST, KEY);

	(void)state;
	trust(DESK, &first);
	(void)decide(DESK, MEMBER_ADD, GUEST, ROLE_WRITER);
	tell(DESK, GUEST);
	trust(GUEST, &first);
	(void)decide(GUEST, MEMBER_RETIRE, GUEST, ROLE_NONE);
	tell(GUEST, DESK);
	const struct hash second = make_key(DESK, OWNER_REPLACE, SECOND_KEY);

	trust(DESK, &second);
	assert_false(roster_owner_would_mislead(all[DESK].roster, id(GUEST)));
}

/* ---- the rule ---- */

static void a_thief_cannot_use_up_the_places_of_the_folder(void **state)
{
	struct member_record m = {
		.kind = MEMBER_ADD, .role = ROLE_READER, .name = bytes_text("guest")};

	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, LAP);
	(void)say(LAP, (struct member_record){.kind = MEMBER_ALLOW, .subject = *id(LAP)});
	for (uint32_t k = roster_count(all[LAP].roster); k < MEMBERS_MAX; k++) {
		m.subject = (struct device_id){{(uint8_t)(k >> 8), (uint8_t)k}};
		(void)say(LAP, m);
		(void)say(LAP, (struct member_record){.kind = MEMBER_REMOVE, .subject = m.subject});
	}
	tell(LAP, KEY);
	(void)decide(KEY, MEMBER_REMOVE, LAP, ROLE_NONE);
	(void)decide(KEY, MEMBER_ADD, GUEST, ROLE_ADMIN);
	assert_int_equal(roster_role(all[KEY].roster, id(GUEST)), ROLE_ADMIN);
}

static void an_honest_admin_is_not_blamed_for_a_grant_beside_the_key(void **state)
{
	struct roster_warning warning;

	(void)state;
	(void)decide(LAP, MEMBER_ADD, GUEST, ROLE_WRITER);
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(LAP, DESK);
	assert_true(roster_warning_find(all[DESK].roster, id(GUEST), &warning));
	assert_int_equal(warning.kind, WARNING_SKIPPED);
	assert_int_equal(warning.role, ROLE_WRITER);
}

static void a_session_may_bring_one_retirement_of_its_device(void **state)
{
	const struct member_record leaving = {.kind = MEMBER_RETIRE, .subject = *id(NAS)};
	auto_wr first = {0}, second = {0};
	struct roster *desk = all[DESK].roster;

	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, NAS);
	assert_int_equal(roster_write(all[NAS].roster, &leaving, 1, &first), ERR_OK);
	assert_int_equal(roster_write(all[NAS].roster, &leaving, 2, &second), ERR_OK);
	assert_false(roster_exceeds_quota(desk, wr_view(&first), id(NAS)));
	(void)add(DESK, wr_view(&first));
	assert_false(roster_exceeds_quota(desk, wr_view(&first), id(NAS)));
	assert_true(roster_exceeds_quota(desk, wr_view(&second), id(NAS)));
	assert_false(roster_exceeds_quota(desk, wr_view(&second), id(LAP)));
}

static void no_statement_switches_the_rule_off(void **state)
{
	auto_wr record = {0};

	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	(void)say(DESK, (struct member_record){.kind = MEMBER_ALLOW, .subject = *id(DESK)});
	(void)say(DESK, (struct member_record){.kind = MEMBER_RULES, .subject = *id(NAS)});
	tell(DESK, NAS);
	assert_int_equal(pin_of(NAS), KEY);
	assert_true(roster_rules_needed(all[NAS].roster) & RULE_OWNER_KEY);
	assert_int_equal(
		roster_write(all[DESK].roster,
			     &(struct member_record){.kind = MEMBER_REMOVE, .subject = *id(KEY)}, 1,
			     &record),
		ERR_REFUSED);
}

static void a_void_admin_is_reported(void **state)
{
	struct roster *nas = all[NAS].roster;
	struct roster_warning warning;

	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, LAP);
	const struct hash head = decide(LAP, MEMBER_ADD, GUEST, ROLE_ADMIN);

	tell(LAP, NAS);
	assert_int_equal(roster_role(nas, id(GUEST)), ROLE_ADMIN);
	(void)decide(DESK, MEMBER_REMOVE, LAP, ROLE_NONE);
	tell(DESK, NAS);
	assert_int_equal(roster_role(nas, id(GUEST)), ROLE_NONE);
	/* Members may have adopted its checkpoint, which the others must then be able to load. */
	assert_int_equal(roster_role_at(nas, &head, id(GUEST)), ROLE_ADMIN);
	assert_true(roster_warning_find(nas, id(GUEST), &warning));
	assert_int_equal(warning.kind, WARNING_VOID);
	assert_int_equal(warning.role, ROLE_ADMIN);
	assert_false(roster_warning_find(nas, id(LAP), &warning));

	tell(NAS, DESK);
	(void)decide(DESK, MEMBER_ADD, GUEST, ROLE_READER);
	tell(DESK, NAS);
	assert_false(roster_warning_find(nas, id(GUEST), &warning));
	assert_int_equal(roster_limit(nas, id(GUEST), &head, 7), 0);
}

static void a_later_list_keeps_the_quarantine_of_an_approved_guest(void **state)
{
	struct owner_record o = {.under = make_key(DESK, OWNER_FIRST, KEY), .key = *id(SECOND_KEY)};
	auto_wr record = {0};

	(void)state;
	tell(DESK, LAP);
	const struct hash first = decide(LAP, MEMBER_ADD, GUEST, ROLE_WRITER);

	(void)decide(DESK, MEMBER_REMOVE, LAP, ROLE_NONE);
	tell(LAP, DESK);
	const struct hash approval = decide(DESK, MEMBER_ADD, GUEST, ROLE_WRITER);

	owner_record_appoint(&o, id(DESK), &all[KEY].pair);
	assert_int_equal(roster_owner_write_key(all[DESK].roster, OWNER_SUCCEED, &o, 1, &record),
			 ERR_OK);
	(void)add(DESK, wr_view(&record));
	assert_int_equal(roster_limit(all[DESK].roster, id(GUEST), &first, 7), 0);
	assert_int_equal(roster_limit(all[DESK].roster, id(GUEST), &approval, 8), UINT64_MAX);
}

/* ---- arbitrary records ---- */

static struct hash hash_at(enum name device, uint32_t number)
{
	struct bytes record;
	struct hash hash;

	assert_true(roster_record(all[device].roster, number, &record));
	hash_blake(record, &hash);
	return hash;
}

/* Sign a record without any check, and offer it to NAS. */
static enum err forge(enum name author, struct member_record m)
{
	auto_wr record = {0};
	bool is_new;

	memcpy(m.folder.b, hash_at(NAS, 0).b, HASH_LEN);
	m.author = *id(author);
	member_encode(&record, &m, &all[author].pair);
	return roster_add(all[NAS].roster, wr_view(&record), &is_new);
}

/* Nearly all questions are about distant records here, and landmarks are replaced often. */
static void landmarks_tell_the_ancestors(void **state)
{
	enum { COUNT = 400 };
	static bool precedes[COUNT][COUNT];
	struct ancestry a = ANCESTRY_EMPTY;
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	assert_true(ancestry_reserve(&a, COUNT, 1));
	ancestry_add_device(&a, id(DESK));
	for (uint32_t n = 0; n < COUNT; n++) {
		struct ancestry_record r = {.kind = n % 2 ? MEMBER_RETIRE : MEMBER_ADDR};

		for (; r.parents_count < MIN(n, 2U); r.parents_count++) {
			const uint32_t parent = (uint32_t)rng_below(&rng, n);

			r.parents[r.parents_count] = parent;
			for (uint32_t k = 0; k <= parent; k++)
				precedes[k][n] |= k == parent || precedes[k][parent];
		}
		ancestry_add(&a, &r, n == 0);
		for (int k = 0; k < 20; k++) {
			const uint32_t one = (uint32_t)rng_below(&rng, n + 1);
			const uint32_t other = k % 2 ? n : (uint32_t)rng_below(&rng, n + 1);

			assert_int_equal(ancestry_precedes(&a, one, other), precedes[one][other]);
		}
	}
	assert_true(*a.landmarks_made > 2 * ANCESTRY_LANDMARKS);
	ancestry_fini(&a);
}

static int compare_hashes(const void *a, const void *b)
{
	return memcmp(a, b, HASH_LEN);
}

static void choose_parents(struct rng *rng, struct member_record *m)
{
	const uint32_t count = roster_records(all[NAS].roster);

	for (uint32_t k = count; k-- > 0 && m->parents_count < MEMBER_PARENTS_MAX;)
		if (rng_below(rng, 3) == 0 || (k == 0 && !m->parents_count))
			m->parents[m->parents_count++] = hash_at(NAS, k);
	qsort(m->parents, m->parents_count, sizeof(m->parents[0]), compare_hashes);
}

/* Return a record about the owner key that names one of these OWNER records, or none. */
static struct owner_record choose_body(struct rng *rng, const struct wr *owners, enum name author,
				       struct wr *members)
{
	const size_t under = rng_below(rng, owners->len / HASH_LEN + 1) * HASH_LEN;
	struct owner_record o = {.key = *id((enum name)rng_below(rng, NAMES))};

	if (under < owners->len)
		memcpy(o.under.b, owners->at + under, HASH_LEN);
	for (enum name k = DESK; k < NAMES; k++)
		if (k == author || rng_below(rng, 3))
			owner_record_add_member(members, id(k),
						(enum role)(ROLE_ADMIN - rng_below(rng, 4)));
	owner_record_sort(members);
	o.members = wr_view(members);
	owner_record_appoint(&o, id(author), &all[KEY + rng_below(rng, 2)].pair);
	return o;
}

static void forge_any(struct rng *rng, struct wr *owners)
{
	static const uint8_t kinds[] = {MEMBER_ADD,    MEMBER_ADD,     MEMBER_ROLE,
					MEMBER_REMOVE, MEMBER_RETIRE,  MEMBER_REJECT,
					MEMBER_RULES,  MEMBER_OWNER,   MEMBER_OWNER,
					MEMBER_PIN,    MEMBER_RECOVER, MEMBER_RECOVER};
	const enum name author = (enum name)rng_below(rng, NAMES);
	struct member_record m = {.kind = kinds[rng_below(rng, ARRAY_LEN(kinds))],
				  .subject = *id((enum name)rng_below(rng, NAMES)),
				  .role = (uint8_t)(ROLE_ADMIN - rng_below(rng, 4)),
				  .name = bytes_text("name"),
				  .rules = RULES_SUPPORTED,
				  .token = rng_below(rng, 3) ? (struct hash){{0}} : ROSTER_SHEET};
	auto_wr members = {0}, body = {0};

	choose_parents(rng, &m);
	if (m.kind >= MEMBER_OWNER) {
		const struct owner_record o = choose_body(rng, owners, author, &members);

		owner_record_encode(&body, m.kind, &o);
		m.unknown = wr_view(&body);
	}
	const enum err e = forge(author, m);

	assert_true(e == ERR_OK || e == ERR_MALFORMED);
	if (!e && m.kind == MEMBER_OWNER)
		wr_raw(owners, hash_at(NAS, roster_records(all[NAS].roster) - 1).b, HASH_LEN);
}

static void expect_same_after_restart(void)
{
	struct roster *before = all[NAS].roster;
	struct roster_warning warning;
	struct folder_id folder;

	memcpy(folder.b, hash_at(NAS, 0).b, HASH_LEN);
	struct roster *after = roster_new(all[NAS].kv, &folder, &all[NAS].pair);

	assert_int_equal(roster_load(after), ERR_OK);
	for (enum name k = DESK; k < NAMES; k++) {
		assert_int_equal(roster_role(after, id(k)), roster_role(before, id(k)));
		assert_int_equal(roster_owner_is(after, id(k)), roster_owner_is(before, id(k)));
		assert_int_equal(roster_warning_find(after, id(k), &warning),
				 roster_warning_find(before, id(k), &warning));
		for (uint32_t n = 0; n < roster_records(before); n++) {
			const struct hash born = hash_at(NAS, n);

			assert_int_equal(roster_limit(after, id(k), &born, 7),
					 roster_limit(before, id(k), &born, 7));
		}
	}
	roster_free(after);
}

/* The model's authors write only what they are allowed to.  These write anything. */
static void any_records_are_accepted_by_all_and_survive_a_restart(void **state)
{
	for (uint64_t seed = 0; seed < 40; seed++) {
		auto_wr owners = {0};
		struct rng rng;

		rng_init_number(&rng, seed);
		if (seed % 4)
			wr_raw(&owners, make_key(DESK, OWNER_FIRST, KEY).b, HASH_LEN);
		tell(DESK, NAS);
		for (int k = 0; k < 30; k++)
			forge_any(&rng, &owners);
		expect_same_after_restart();
		for (enum name k = DESK; k < NAMES; k++) {
			struct owner_doubt doubt;

			tell(NAS, k);
			if (find_doubt(k, &doubt))
				assert_int_equal(doubt.maker->role, ROLE_NONE);
		}
		assert_int_equal(tear_down(state), 0);
		assert_int_equal(set_up(state), 0);
	}
}

/* ---- an owner key that a thief may have ---- */

/* Return the removed maker of the owner key that a device doubts, or NAMES. */
static enum name doubt_of(enum name on)
{
	struct owner_doubt doubt;
	enum name maker = DESK;

	if (!find_doubt(on, &doubt))
		return NAMES;
	assert_true(device_equal(&doubt.key->device, id(pin_of(on))));
	while (!device_equal(&doubt.maker->device, id(maker)))
		maker++;
	return maker;
}

static void approve_hash(enum name author, struct hash approved)
{
	auto_wr body = {0};

	people_record_encode(
		&body, &(struct people_record){.action = PEOPLE_APPROVE, .approved = approved});
	(void)say(author, (struct member_record){.kind = MEMBER_PEOPLE,
						 .subject = *id(author),
						 .unknown = wr_view(&body)});
}

static void confirm_paper(enum name author)
{
	struct owner_doubt doubt;

	assert_true(find_doubt(author, &doubt));
	approve_hash(author, doubt.approval);
}

/* DESK makes the owner key, and is revoked by LAP. */
static struct hash lose_the_maker(void)
{
	const struct hash owner = make_key(DESK, OWNER_FIRST, KEY);

	tell(DESK, LAP);
	assert_int_equal(doubt_of(LAP), NAMES);
	(void)decide(LAP, MEMBER_REMOVE, DESK, ROLE_NONE);
	tell(LAP, NAS);
	assert_int_equal(doubt_of(LAP), DESK);
	assert_int_equal(doubt_of(NAS), DESK);
	return owner;
}

static void appoint(enum name author, const struct hash *owner)
{
	struct owner_record o = {.under = *owner, .key = *id(LATER_KEY)};
	auto_wr record = {0};

	owner_record_appoint(&o, id(author), &all[KEY].pair);
	assert_int_equal(roster_owner_write_key(all[author].roster, OWNER_SUCCEED, &o, 1, &record),
			 ERR_OK);
	(void)add(author, wr_view(&record));
}

static void only_an_earlier_admin_confirms_the_paper(void **state)
{
	(void)state;
	(void)lose_the_maker();
	tell(LAP, KEY);
	confirm_paper(KEY);
	(void)decide(KEY, MEMBER_ADD, GUEST, ROLE_ADMIN);
	tell(KEY, GUEST);
	confirm_paper(GUEST);
	assert_int_equal(doubt_of(GUEST), NAMES);
	tell(GUEST, LAP);
	assert_int_equal(doubt_of(LAP), DESK);
	confirm_paper(LAP);
	tell(LAP, NAS);
	assert_int_equal(doubt_of(LAP), NAMES);
	assert_int_equal(doubt_of(NAS), NAMES);
}

static void a_confirmation_covers_one_revocation(void **state)
{
	(void)state;
	(void)lose_the_maker();
	confirm_paper(LAP);
	(void)decide(LAP, MEMBER_ADD, DESK, ROLE_ADMIN);
	assert_int_equal(doubt_of(LAP), NAMES);
	(void)decide(LAP, MEMBER_REMOVE, DESK, ROLE_NONE);
	assert_int_equal(doubt_of(LAP), DESK);
}

static void a_recovery_raises_no_doubt(void **state)
{
	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, LAP);
	tell(DESK, KEY);
	(void)decide(KEY, MEMBER_REMOVE, DESK, ROLE_NONE);
	tell(KEY, NAS);
	assert_int_equal(roster_role(all[NAS].roster, id(DESK)), ROLE_NONE);
	assert_int_equal(doubt_of(NAS), NAMES);
}

static enum doubt_cause cause_on(enum name on)
{
	struct owner_doubt unused;

	return find_cause(on, &unused);
}

/* Return what the NAS thinks after it has heard from a device. */
static enum doubt_cause cause_after(enum name from)
{
	tell(from, NAS);
	return cause_on(NAS);
}

static void a_retired_maker_needs_an_heir_that_stays(void **state)
{
	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	assert_int_equal(cause_on(DESK), DOUBT_IF_SELF_LEAVES);
	tell(DESK, LAP);
	(void)decide(LAP, MEMBER_RETIRE, DESK, ROLE_NONE);
	(void)decide(LAP, MEMBER_ADD, GUEST, ROLE_ADMIN);
	tell(LAP, GUEST);
	confirm_paper(GUEST); /* The words could have admitted it. */
	assert_int_equal(cause_after(GUEST), DOUBT_RETIRED);
	confirm_paper(LAP);
	assert_int_equal(cause_on(LAP), DOUBT_IF_SELF_LEAVES);
	assert_int_equal(cause_after(LAP), DOUBT_NONE);
}

static void an_heir_has_an_heir_in_turn(void **state)
{
	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, LAP);
	(void)decide(LAP, MEMBER_RETIRE, DESK, ROLE_NONE);
	confirm_paper(LAP);
	(void)decide(LAP, MEMBER_ADD, GUEST, ROLE_ADMIN);
	tell(LAP, GUEST);
	(void)decide(GUEST, MEMBER_RETIRE, LAP, ROLE_NONE);
	assert_int_equal(cause_after(GUEST), DOUBT_RETIRED);
	confirm_paper(GUEST);
	assert_int_equal(cause_after(GUEST), DOUBT_NONE);
}

static void a_recovered_computer_is_an_heir(void **state)
{
	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, KEY);
	(void)decide(KEY, MEMBER_REMOVE, DESK, ROLE_NONE);
	(void)decide(KEY, MEMBER_ADD, GUEST, ROLE_ADMIN);
	assert_int_equal(cause_after(KEY), DOUBT_NONE);
	tell(KEY, LAP);
	(void)decide(LAP, MEMBER_RETIRE, GUEST, ROLE_NONE);
	assert_int_equal(cause_after(LAP), DOUBT_RETIRED);
	confirm_paper(LAP);
	assert_int_equal(cause_after(LAP), DOUBT_NONE);
}

static void a_named_heir_counts_only_after_leaving(void **state)
{
	struct hash named;

	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	roster_recovery_name_heir(id(DESK), id(LAP), &named);
	approve_hash(DESK, named);
	tell(DESK, LAP);
	tell(DESK, SECOND_KEY);
	(void)decide(SECOND_KEY, MEMBER_RETIRE, DESK, ROLE_NONE);
	assert_int_equal(cause_on(SECOND_KEY), DOUBT_RETIRED);
	(void)decide(DESK, MEMBER_RETIRE, DESK, ROLE_NONE);
	assert_int_equal(cause_after(DESK), DOUBT_NONE);
	tell(DESK, LAP);
	assert_int_equal(cause_on(LAP), DOUBT_RETIRED_FOR_SELF);
	(void)decide(LAP, MEMBER_REMOVE, DESK, ROLE_NONE);
	assert_int_equal(cause_after(LAP), DOUBT_REVOKED);
}

static void the_admin_that_printed_the_key_is_a_maker(void **state)
{
	(void)state;
	(void)decide(LAP, MEMBER_ADD, LATER_KEY, ROLE_ADMIN);
	tell(LAP, DESK);
	(void)make_key(DESK, OWNER_FIRST, LATER_KEY);
	(void)decide(DESK, MEMBER_REMOVE, LAP, ROLE_NONE);
	assert_int_equal(doubt_of(DESK), LAP);
}

static void a_replacement_ends_the_doubt_where_it_is_trusted(void **state)
{
	(void)state;
	(void)lose_the_maker();
	(void)decide(LAP, MEMBER_ADD, LATER_KEY, ROLE_ADMIN);
	const struct hash replacement = make_key(LAP, OWNER_REPLACE, LATER_KEY);

	trust(LAP, &replacement);
	tell(LAP, NAS);
	assert_int_equal(doubt_of(LAP), NAMES);
	assert_int_equal(doubt_of(NAS), DESK);
	trust(NAS, &replacement);
	assert_int_equal(doubt_of(NAS), NAMES);
}

static void the_owners_successor_ends_the_doubt(void **state)
{
	(void)state;
	const struct hash owner = lose_the_maker();

	(void)decide(LAP, MEMBER_ADD, LATER_KEY, ROLE_ADMIN);
	appoint(LAP, &owner);
	tell(LAP, NAS);
	assert_int_equal(pin_of(NAS), LATER_KEY);
	assert_int_equal(doubt_of(NAS), NAMES);
}

static void a_thiefs_successor_inherits_the_doubt(void **state)
{
	(void)state;
	const struct hash owner = lose_the_maker();

	tell(LAP, KEY);
	(void)decide(KEY, MEMBER_ADD, GUEST, ROLE_ADMIN);
	tell(KEY, GUEST);
	(void)decide(GUEST, MEMBER_ADD, LATER_KEY, ROLE_ADMIN);
	appoint(GUEST, &owner);
	tell(GUEST, LAP);
	assert_int_equal(pin_of(LAP), LATER_KEY);
	assert_int_equal(doubt_of(LAP), DESK);
}

static void a_recovery_key_is_no_second_admin(void **state)
{
	const struct roster *r = all[DESK].roster;

	(void)state;
	assert_false(roster_recovery_lacks_second_admin(r));
	(void)decide(DESK, MEMBER_ROLE, LAP, ROLE_WRITER);
	assert_true(roster_recovery_lacks_second_admin(r));
	(void)decide(DESK, MEMBER_RETIRE, LAP, ROLE_NONE);
	assert_false(roster_recovery_lacks_second_admin(r));
	(void)decide(DESK, MEMBER_ADD, GUEST, ROLE_HELPER);
	assert_true(roster_recovery_lacks_second_admin(r));
	(void)decide(DESK, MEMBER_ROLE, NAS, ROLE_HELPER);
	assert_false(roster_recovery_lacks_second_admin(r));
}

static void only_an_owner_key_cannot_be_cancelled(void **state)
{
	(void)state;
	assert_int_equal(roster_recovery_cover(all[DESK].roster), RECOVERY_REVOCABLE);
	(void)make_key(DESK, OWNER_FIRST, KEY);
	assert_int_equal(roster_recovery_cover(all[DESK].roster), RECOVERY_OWNER_KEY);
	(void)decide(LAP, MEMBER_REMOVE, KEY, ROLE_NONE);
	(void)decide(LAP, MEMBER_REMOVE, SECOND_KEY, ROLE_NONE);
	assert_int_equal(roster_recovery_cover(all[LAP].roster), RECOVERY_NO_KEY);
}

/* ---- folder keys while two admins trust different owner keys ---- */

static bool write_due_keys(enum name admin, struct rng *rng)
{
	struct step step = {.rng = rng, .wall_ms = 1};
	const bool is_due = admit_keys_due(all[admin].roster, id(admin));

	while (admit_keys_due(all[admin].roster, id(admin))) {
		auto_wr record = {0};

		assert_int_equal(admit_key(&step, all[admin].roster, id(admin), &record), ERR_OK);
		(void)add(admin, wr_view(&record));
	}
	return is_due;
}

/* Let DESK and LAP exchange keys until neither has one to write.  Returns DESK's epoch. */
static uint32_t settle_keys(struct rng *rng)
{
	bool is_busy = true;

	for (unsigned round = 0; is_busy; round++) {
		assert_in_range(round, 0, 5);
		is_busy = write_due_keys(DESK, rng);
		tell(DESK, LAP);
		is_busy |= write_due_keys(LAP, rng);
		tell(LAP, DESK);
		is_busy |= admit_keys_due(all[DESK].roster, id(DESK));
	}
	return roster_epoch(all[DESK].roster);
}

static bool has_key(enum name device, uint32_t epoch)
{
	uint8_t key[KEY_LEN];

	tell(DESK, device);
	return roster_key(all[device].roster, epoch, key);
}

static void rival_admins_change_the_folder_key_once_for_each_decision(void **state)
{
	static const uint8_t bytes[32] = {1};
	auto_wr box = {0};
	struct rng rng;

	(void)state;
	rng_init(&rng, bytes);
	assert_int_equal(seats_key_box(ROSTER_FIRST_EPOCH, bytes, id(DESK), bytes, &box), ERR_OK);
	(void)say(DESK, (struct member_record){.kind = MEMBER_KEYS,
					       .subject = *id(DESK),
					       .epoch = ROSTER_FIRST_EPOCH,
					       .box = wr_view(&box)});
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, LAP);
	struct owner_key first;

	assert_true(roster_owner_key(all[LAP].roster, &first));
	trust(LAP, &first.record);
	assert_int_equal(settle_keys(&rng), ROSTER_FIRST_EPOCH);

	const struct hash second = make_key(DESK, OWNER_REPLACE, SECOND_KEY);

	trust(DESK, &second);
	const uint32_t disputed = settle_keys(&rng);

	assert_true(has_key(KEY, disputed) && has_key(NAS, disputed));

	(void)decide(DESK, MEMBER_REMOVE, NAS, ROLE_NONE);
	assert_true(admit_keys_due(all[DESK].roster, id(DESK)));
	assert_false(has_key(NAS, settle_keys(&rng)));

	trust(LAP, &second);
	tell(LAP, DESK);
	const uint32_t agreed = settle_keys(&rng);

	assert_true(has_key(SECOND_KEY, agreed));
	assert_false(has_key(KEY, agreed));
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		CASE(a_body_has_one_valid_form),
		CASE(a_list_has_at_most_as_many_entries_as_a_folder_has_members),
		CASE(an_appointment_serves_one_author_and_one_key),
		CASE(only_the_longest_serving_admin_makes_the_first_key),
		CASE(a_stolen_founder_cannot_backdate_another_key),
		CASE(a_joiner_and_a_paper_get_the_key_that_has_replaced_another),
		CASE(a_device_is_not_its_own_pin),
		CASE(a_device_gets_the_pin_of_the_paper_that_admits_it),
		CASE(a_thief_cannot_capture_an_ordinary_paper),
		CASE(an_inviter_knows_which_joiner_a_thief_has_prepared),
		CASE(a_former_member_can_return_after_the_key_was_replaced),
		CASE(a_thief_cannot_use_up_the_places_of_the_folder),
		CASE(an_honest_admin_is_not_blamed_for_a_grant_beside_the_key),
		CASE(a_session_may_bring_one_retirement_of_its_device),
		CASE(no_statement_switches_the_rule_off),
		CASE(a_void_admin_is_reported),
		CASE(a_later_list_keeps_the_quarantine_of_an_approved_guest),
		CASE(only_an_earlier_admin_confirms_the_paper),
		CASE(a_confirmation_covers_one_revocation),
		CASE(a_recovery_raises_no_doubt),
		CASE(a_retired_maker_needs_an_heir_that_stays),
		CASE(an_heir_has_an_heir_in_turn),
		CASE(a_recovered_computer_is_an_heir),
		CASE(a_named_heir_counts_only_after_leaving),
		CASE(the_admin_that_printed_the_key_is_a_maker),
		CASE(a_replacement_ends_the_doubt_where_it_is_trusted),
		CASE(the_owners_successor_ends_the_doubt),
		CASE(a_thiefs_successor_inherits_the_doubt),
		CASE(a_recovery_key_is_no_second_admin),
		CASE(only_an_owner_key_cannot_be_cancelled),
		CASE(rival_admins_change_the_folder_key_once_for_each_decision),
		CASE(landmarks_tell_the_ancestors),
		CASE(any_records_are_accepted_by_all_and_survive_a_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
