// SPDX-License-Identifier: MIT
/* test_owner.c - the records of an owner key, and each device's pin; tests/model has the rule */
#include "base/cleanup.h"
#include "fake_suite.h"
#include "replica/members/roster_owner.h"
#include "replica/members/roster_warning.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

enum name { DESK, LAP, NAS, KEY, SECOND_KEY, GUEST, NAMES };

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
	const bool is_key = subject == KEY || subject == SECOND_KEY;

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

/* ---- the rule ---- */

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

static void a_void_admin_is_reported_and_signs_no_checkpoint(void **state)
{
	struct roster *nas = all[NAS].roster;
	struct roster_warning warning;

	(void)state;
	(void)make_key(DESK, OWNER_FIRST, KEY);
	tell(DESK, LAP);
	const struct hash head = decide(LAP, MEMBER_ADD, GUEST, ROLE_ADMIN);

	tell(LAP, NAS);
	assert_true(roster_owner_was_admin_at(nas, &head, id(GUEST)));
	(void)decide(DESK, MEMBER_REMOVE, LAP, ROLE_NONE);
	tell(DESK, NAS);
	assert_false(roster_owner_was_admin_at(nas, &head, id(GUEST)));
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
		CASE(no_statement_switches_the_rule_off),
		CASE(a_void_admin_is_reported_and_signs_no_checkpoint),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
