// SPDX-License-Identifier: MIT
/* home.c - computers with real rosters, that follow src/person as the daemon does */
#include "home.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "person/mine_answers.h"
#include "person/paper_mine.h"
#include "person/recovery.h"
#include "replica/members/roster_owner.h"
#include <stdio.h>

#define MINUTE_MS 60000
#define ROUNDS_MAX 50

/* ---- devices ---- */

struct home *home_new(uint64_t seed)
{
	struct home *h = calloc(1, sizeof(*h));

	assert(h);
	h->seed = seed;
	h->now_ms = UINT64_C(1800000000000);
	return h;
}

static void forget_decision(struct computer *c)
{
	mine_free(c->mine);
	c->mine = NULL;
	while (c->folders_count)
		membership_fini(&c->folders[--c->folders_count]);
}

void home_free(struct home *h)
{
	for (struct computer *c = h->devices; c < h->devices + h->devices_count; c++) {
		forget_decision(c);
		for (size_t folder = 0; folder < h->folders_count; folder++)
			home_drop(c, folder);
		for (size_t k = 0; k < HOME_DEVICES_MAX; k++)
			wr_fini(&c->messages[k].reports);
		wr_fini(&c->answers);
		wr_fini(&c->endings);
		wr_fini(&c->dismissed);
		wr_fini(&c->known);
		wr_fini(&c->reports);
	}
	free(h);
}

struct computer *home_add_paper(struct home *h)
{
	uint8_t seed[32] = {(uint8_t)h->devices_count};

	assert(h->devices_count < HOME_DEVICES_MAX);
	struct computer *c = &h->devices[h->devices_count++];

	bytes_put_u64(seed + 1, h->seed);
	sign_pair_init(&c->key, seed);
	c->home = h;
	c->is_stale = true;
	return c;
}

struct computer *home_add_computer(struct home *h)
{
	struct computer *c = home_add_paper(h);

	c->is_awake = true;
	return c;
}

size_t home_number(const struct computer *c)
{
	return (size_t)(c - c->home->devices);
}

struct computer *home_find(struct home *h, const struct device_id *device)
{
	for (struct computer *c = h->devices; c < h->devices + h->devices_count; c++)
		if (device_equal(&c->key.pub, device))
			return c;
	return NULL;
}

/* ---- rosters ---- */

static int64_t next_time_ms(struct home *h)
{
	h->now_ms += MINUTE_MS;
	return (int64_t)h->now_ms;
}

static bool add_record(struct computer *c, size_t folder, struct bytes record)
{
	struct home_replica *r = &c->replicas[folder];
	bool is_fresh = false;

	if (!r->roster) {
		r->kv = kv_new_map();
		r->roster = r->kv ? roster_new(r->kv, &c->home->folders[folder], &c->key) : NULL;
		assert(r->roster);
	}
	const enum err e = roster_add(r->roster, record, &is_fresh);

	assert(!e);
	c->is_stale |= is_fresh;
	return is_fresh;
}

static bool copy_records(struct computer *from, size_t folder, struct computer *to)
{
	struct roster *source = from->replicas[folder].roster,
		      *target = to->replicas[folder].roster;
	struct hash theirs, ours;
	bool has_changed = false;
	struct bytes record;

	if (target) {
		roster_digest(source, &theirs);
		roster_digest(target, &ours);
		if (memcmp(&theirs, &ours, sizeof(ours)) == 0)
			return false;
	}
	for (uint32_t k = 0; roster_record(source, k, &record); k++)
		has_changed |= add_record(to, folder, record);
	return has_changed;
}

static void write_record(struct computer *c, size_t folder, const struct member_record *m)
{
	auto_wr record = {0};
	const enum err e =
		roster_write(c->replicas[folder].roster, m, next_time_ms(c->home), &record);

	assert(!e);
	(void)add_record(c, folder, wr_view(&record));
}

static void state_rules(struct computer *by, size_t folder, const struct computer *member)
{
	write_record(by, folder,
		     &(struct member_record){.kind = MEMBER_RULES,
					     .subject = member->key.pub,
					     .rules = RULES_SUPPORTED});
}

size_t home_create(struct computer *founder)
{
	struct home *h = founder->home;
	const size_t folder = h->folders_count++;
	const struct member_record m = {.kind = MEMBER_FOUND,
					.author = founder->key.pub,
					.subject = founder->key.pub,
					.wall_ms = next_time_ms(h),
					.name = bytes_text("founder"),
					.text = bytes_text("folder")};
	auto_wr record = {0};
	struct hash id;

	assert(folder < HOME_FOLDERS_MAX);
	member_encode(&record, &m, &founder->key);
	hash_blake(wr_view(&record), &id);
	memcpy(h->folders[folder].b, id.b, sizeof(id.b));
	(void)add_record(founder, folder, wr_view(&record));
	state_rules(founder, folder, founder);
	return folder;
}

static void write_note(struct computer *c, size_t folder, const uint8_t value[HASH_LEN])
{
	struct people_record note = {.action = PEOPLE_TEAM, .stage = PEOPLE_STAGE_CREATED};
	auto_wr body = {};

	memcpy(note.id.b, value, HASH_LEN);
	people_record_encode(&body, &note);
	write_record(c, folder,
		     &(struct member_record){.kind = MEMBER_PEOPLE,
					     .subject = c->key.pub,
					     .unknown = wr_view(&body)});
}

size_t home_create_for_guest(struct computer *founder, size_t original)
{
	const size_t folder = home_create(founder);
	const struct folder_id *ids = founder->home->folders;
	const struct hash link = membership_guest_link(&ids[folder], &ids[original]);

	write_note(founder, folder, link.b);
	return folder;
}

size_t home_create_like(struct computer *founder, size_t model)
{
	const size_t folder = home_create(founder);

	write_note(founder, model, founder->home->folders[folder].b);
	return folder;
}

void home_admit(struct computer *admin, size_t folder, struct computer *joiner, enum role role)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "computer-%zu", home_number(joiner));
	write_record(admin, folder,
		     &(struct member_record){.kind = MEMBER_ADD,
					     .subject = joiner->key.pub,
					     .role = (uint8_t)role,
					     .name = bytes_text(name)});
	(void)copy_records(admin, folder, joiner);
	state_rules(joiner, folder, joiner);
	(void)copy_records(joiner, folder, admin);
}

void home_remove(struct computer *by, size_t folder, const struct computer *subject,
		 enum member_kind kind)
{
	write_record(by, folder,
		     &(struct member_record){.kind = (uint8_t)kind, .subject = subject->key.pub});
}

void home_set_role(struct computer *admin, size_t folder, const struct computer *member,
		   enum role role)
{
	write_record(admin, folder,
		     &(struct member_record){.kind = MEMBER_ROLE,
					     .subject = member->key.pub,
					     .role = (uint8_t)role});
}

void home_approve(struct computer *admin, size_t folder, const struct hash *record)
{
	auto_wr body = {0};

	people_record_encode(
		&body, &(struct people_record){.action = PEOPLE_APPROVE, .approved = *record});
	write_record(admin, folder,
		     &(struct member_record){.kind = MEMBER_PEOPLE,
					     .subject = admin->key.pub,
					     .unknown = wr_view(&body)});
}

void home_drop(struct computer *c, size_t folder)
{
	struct home_replica *r = &c->replicas[folder];

	if (!r->roster)
		return;
	roster_free(r->roster);
	kv_free_map(r->kv);
	*r = (struct home_replica){NULL, NULL};
	c->is_stale = true;
}

void home_leave(struct computer *c, size_t folder)
{
	struct home *h = c->home;

	if (home_role(c, folder, c) != ROLE_NONE)
		home_remove(c, folder, c, MEMBER_RETIRE);
	for (struct computer *to = h->devices; to < h->devices + h->devices_count; to++)
		if (to != c && to->is_awake && to->replicas[folder].roster)
			(void)copy_records(c, folder, to);
	if (c->paper.exists && roster_role(c->replicas[folder].roster, &c->paper.key) == ROLE_ADMIN)
		c->paper.has_left_folder = true;
	home_drop(c, folder);
	for (size_t k = 0; k < h->folders_count; k++)
		if (c->replicas[k].roster)
			return;
	wr_reset(&c->answers);
	wr_reset(&c->endings);
	wr_reset(&c->known);
	c->sharing = MINE_ONE_PERSON;
	c->paper = (struct paper){.exists = false};
}

enum role home_role(const struct computer *on, size_t folder, const struct computer *member)
{
	const struct roster *roster = on->replicas[folder].roster;

	return roster ? roster_role(roster, &member->key.pub) : ROLE_NONE;
}

/* ---- decisions ---- */

static void read_folder(struct computer *c, size_t number)
{
	struct membership *folder = &c->folders[c->folders_count++];
	struct roster *roster = c->replicas[number].roster;
	struct people *people = roster_people_new(roster);

	*folder = (struct membership){.id = c->home->folders[number],
				      .own_role = home_role(c, number, c)};
	(void)snprintf(folder->name, sizeof(folder->name), "%zu", number);
	assert(people);
	const enum err e = membership_read(folder, roster, people);

	assert(!e);
	roster_people_free(people);
}

static bool guesses_sharing(const struct computer *c)
{
	return c->is_old || c->runs_0_11;
}

static enum mine_sharing guess_as_0_11(const struct computer *c)
{
	const struct mine_answer *answers = (const void *)c->answers.at;
	size_t invitations = 0;

	for (size_t k = 0; k < c->answers.len / sizeof(*answers); k++)
		if (answers[k].role != ROLE_NONE || answers[k].origin != MINE_JOINED)
			invitations += answers[k].invitations;
	return c->keeps_offers || invitations > 1 ? MINE_SEVERAL_PEOPLE : MINE_ONE_PERSON;
}

static void decide_once(struct computer *c)
{
	if (guesses_sharing(c))
		c->sharing = guess_as_0_11(c);
	mine_free(c->mine);
	c->mine = mine_decide(
		&(struct mine_facts){.self = c->key.pub,
				     .paper = c->paper.exists ? &c->paper.key : NULL,
				     .keeps_offers = c->keeps_offers,
				     .lacks_folders = c->lacks_folders,
				     .is_upgraded = c->is_upgraded,
				     .sharing = c->sharing,
				     .known = (const void *)c->known.at,
				     .known_count = c->known.len / sizeof(struct mine_known),
				     .folders = c->folders,
				     .answers = (const void *)c->answers.at,
				     .reports = (const void *)c->reports.at,
				     .endings = (const void *)c->endings.at,
				     .dismissed = (const void *)c->dismissed.at,
				     .folders_count = c->folders_count,
				     .answers_count = c->answers.len / sizeof(struct mine_answer),
				     .reports_count = c->reports.len / sizeof(struct mine_report),
				     .endings_count = c->endings.len / sizeof(struct mine_ending),
				     .dismissed_count = c->dismissed.len / sizeof(struct hash)});
	assert(c->mine);
	const struct mine_facts *now = &c->mine->facts;

	wr_reset(&c->answers);
	wr_raw(&c->answers, now->answers, now->answers_count * sizeof(*now->answers));
	wr_reset(&c->endings);
	wr_raw(&c->endings, now->endings, now->endings_count * sizeof(*now->endings));
	wr_reset(&c->known);
	wr_raw(&c->known, now->known, now->known_count * sizeof(*now->known));
	c->sharing = now->sharing;
	c->is_upgraded = false;
}

static bool has_repeated_ending(const struct computer *c)
{
	const struct mine_ending *all = c->mine->facts.endings;

	for (size_t k = 0; k < c->mine->facts.endings_count; k++)
		for (size_t j = 0; j < k; j++)
			if (all[j].cause == all[k].cause &&
			    device_equal(&all[j].device, &all[k].device) &&
			    memcmp(&all[j].removal.record, &all[k].removal.record, HASH_LEN) == 0)
				return true;
	return false;
}

const struct mine *home_decide(struct computer *c)
{
	if (!c->is_stale)
		return c->mine;
	forget_decision(c);
	for (size_t k = 0; k < c->home->folders_count; k++)
		if (c->replicas[k].roster)
			read_folder(c, k);
	wr_reset(&c->reports);
	for (size_t k = 0; k < c->home->devices_count; k++)
		wr_bytes(&c->reports, wr_view(&c->messages[k].reports));
	decide_once(c);
	decide_once(c); /* The daemon decides again for each request. */
	assert(!has_repeated_ending(c));
	c->is_stale = false;
	return c->mine;
}

bool home_is_mine(struct computer *on, const struct computer *other)
{
	return mine_includes(home_decide(on), &other->key.pub);
}

enum mine_whose home_whose(struct computer *on, const struct computer *other)
{
	return mine_whose(home_decide(on), &other->key.pub);
}

bool home_has_note(struct computer *on, const struct computer *other)
{
	const struct mine_facts *facts = &home_decide(on)->facts;

	for (size_t k = 0; k < facts->known_count; k++)
		if (device_equal(&facts->known[k].device, &other->key.pub))
			return home_whose(on, other) == WHOSE_UNKNOWN;
	return false;
}

bool home_keeps_env_personal(struct computer *on, size_t folder)
{
	const struct membership *known = home_membership(on, folder);

	return coverage_keeps_env_personal(on->mine, known, (int64_t)on->home->now_ms);
}

const struct membership *home_membership(struct computer *c, size_t folder)
{
	(void)home_decide(c);
	for (size_t k = 0; k < c->folders_count; k++)
		if (memcmp(&c->folders[k].id, &c->home->folders[folder], HASH_LEN) == 0)
			return &c->folders[k];
	return NULL;
}

struct effect_search {
	const struct device_id *member;
	enum revocations_effect effect;
};

static void note_effect(void *search, const struct revocations_finding *finding)
{
	struct effect_search *s = search;

	if (device_equal(&finding->member->device, s->member))
		s->effect = MAX(s->effect, finding->effect);
}

enum revocations_effect home_effect(struct computer *on, size_t folder,
				    const struct computer *member)
{
	const struct membership *known = home_membership(on, folder);
	struct effect_search s = {&member->key.pub, REVOCATION_IGNORED};

	if (known)
		revocations_each(on->mine, known, note_effect, &s);
	return s.effect;
}

/* ---- answers ---- */

void home_answer(struct computer *on, const struct computer *about, enum role role,
		 enum mine_origin origin)
{
	struct home *h = on->home;
	struct mine_answer answer = mine_make_answer(home_decide(on), &about->key.pub, role, origin,
						     (uint64_t)next_time_ms(on->home));
	struct mine_answer *all = (void *)on->answers.at;
	const struct mine_answer *old = mine_find_answer(on->mine, &about->key.pub);

	if (guesses_sharing(on) && origin == MINE_JOINED && old && old->invitations &&
	    mine_has_parted(on->mine, &about->key.pub))
		answer.invitations = 2;
	if (guesses_sharing(on) && old)
		answer.invitations = (uint8_t)MAX(answer.invitations, old->invitations);
	if (role != ROLE_NONE && mine_may_be_second_person(on->mine, &about->key.pub, origin))
		on->sharing = h->ask ? h->ask(h->user, on) : MINE_NOBODY_ASKED;
	mine_list_overruled(on->mine, &answer, &on->dismissed);
	on->is_stale = true;
	for (size_t k = 0; k < on->answers.len / sizeof(*all); k++) {
		if (device_equal(&all[k].device, &answer.device)) {
			all[k] = answer;
			return;
		}
	}
	wr_raw(&on->answers, &answer, sizeof(answer));
}

void home_set_shared(struct computer *c, bool is_shared)
{
	c->sharing = is_shared ? MINE_SEVERAL_PEOPLE : MINE_ONE_PERSON;
	c->is_stale = true;
}

void home_upgrade(struct computer *c)
{
	assert(c->runs_0_11);
	wr_reset(&c->known);
	c->runs_0_11 = false;
	c->is_upgraded = c->is_stale = true;
}

void home_pair(struct computer *inviter, size_t folder, struct computer *joiner)
{
	home_admit(inviter, folder, joiner, ROLE_ADMIN);
	home_answer(inviter, joiner, ROLE_ADMIN, MINE_INVITED);
	home_answer(joiner, inviter, ROLE_ADMIN, MINE_JOINED);
}

/* ---- papers ---- */

struct paper_folder home_paper_folder(struct computer *c, size_t folder)
{
	const struct membership *known = home_membership(c, folder);
	const struct roster *roster = c->replicas[folder].roster;
	const struct roster_member *unused;
	struct owner_key owner;

	assert(known);
	struct paper_folder ret = {
		.is_admin = known->own_role == ROLE_ADMIN,
		.is_senior = roster_owner_obstacle(roster, OWNER_FIRST, &unused) == OBSTACLE_NONE,
		.has_owner_key = roster_owner_key(roster, &owner),
		.has_paper = c->paper.exists && roster_role(roster, &c->paper.key) == ROLE_ADMIN,
		.has_other_people = paper_mine_has_other_people(c->mine, &c->paper, known)};

	if (ret.has_owner_key)
		ret.owner_key = owner.key->device;
	return ret;
}

static bool is_source_revoked(struct computer *c)
{
	return paper_mine_is_source_revoked(home_decide(c), &c->paper);
}

bool home_trusts_paper(struct computer *c)
{
	return paper_is_trusted(&c->paper, is_source_revoked(c)) &&
	       !paper_mine_is_handed_down(c->mine, &c->paper);
}

static void make_owner(struct computer *admin, size_t folder, const struct device_id *paper)
{
	auto_wr record = {0};

	if (!roster_owner_write_key(admin->replicas[folder].roster, OWNER_FIRST,
				    &(struct owner_record){.key = *paper},
				    next_time_ms(admin->home), &record))
		(void)add_record(admin, folder, wr_view(&record));
}

void home_give_paper(struct computer *admin, size_t folder, const struct device_id *paper)
{
	write_record(admin, folder,
		     &(struct member_record){.kind = MEMBER_ADD,
					     .subject = *paper,
					     .role = ROLE_ADMIN,
					     .name = bytes_text("paper"),
					     .token = ROSTER_SHEET});
	make_owner(admin, folder, paper);
}

/* Revoke all who are not on a list, sign it, and give it to a member. */
static void sign_list(struct computer *paper, size_t folder, struct computer *at,
		      struct wr *members)
{
	struct home *h = paper->home;
	auto_wr record = {0};

	owner_record_sort(members);
	for (struct computer *c = h->devices; c < h->devices + h->devices_count; c++)
		if (home_role(paper, folder, c) &&
		    !owner_record_role(wr_view(members), &c->key.pub))
			home_remove(paper, folder, c, MEMBER_REMOVE);
	const enum err e = roster_owner_write_recovery(paper->replicas[folder].roster,
						       wr_view(members), next_time_ms(h), &record);

	assert(!e);
	(void)add_record(paper, folder, wr_view(&record));
	(void)copy_records(paper, folder, at);
}

void home_recover(struct computer *paper, size_t folder, struct computer *at, uint32_t kept)
{
	struct home *h = paper->home;
	auto_wr members = {0};

	(void)copy_records(at, folder, paper);
	for (struct computer *c = h->devices; c < h->devices + h->devices_count; c++)
		if (c == paper || kept & (1U << home_number(c)))
			owner_record_add_member(&members, &c->key.pub, ROLE_ADMIN);
	sign_list(paper, folder, at, &members);
}

/* Read a folder as a new session of the paper does.  Returns false if the paper does not own it. */
static bool list_for_restore(struct computer *paper, size_t folder, struct computer *at,
			     struct recovery_folder *ret)
{
	const struct device_id needed[] = {paper->key.pub, at->key.pub};

	if (!at->replicas[folder].roster || !roster_owner_is(at->replicas[folder].roster, needed))
		return false;
	home_drop(paper, folder);
	(void)copy_records(at, folder, paper);
	const enum err e = recovery_list(paper->replicas[folder].roster, needed, 2, ret);

	assert(!e);
	return true;
}

uint32_t home_restore(struct computer *paper, struct computer *at, const struct computer *dropped)
{
	struct recovery_folder lists[HOME_FOLDERS_MAX];
	const struct recovery_folder *all[HOME_FOLDERS_MAX];
	size_t numbers[HOME_FOLDERS_MAX], count = 0;
	uint32_t signed_folders = 0;

	for (size_t k = 0; k < paper->home->folders_count; k++) {
		if (!list_for_restore(paper, k, at, &lists[count]))
			continue;
		if (dropped)
			recovery_answer(&lists[count], &dropped->key.pub, true, false);
		all[count] = &lists[count];
		numbers[count++] = k;
	}
	for (size_t k = 0; k < count; k++) {
		auto_wr members = {0};

		if (recovery_leaves_out(all, count, k) || !recovery_needs_list(all[k]))
			continue;
		for (const struct recovery_member *m = lists[k].at;
		     m < lists[k].at + lists[k].count; m++)
			if (recovery_keeps(m))
				owner_record_add_member(&members, &m->device, m->role);
		sign_list(paper, numbers[k], at, &members);
		signed_folders |= 1U << numbers[k];
	}
	for (size_t k = 0; k < count; k++)
		free(lists[k].at);
	return signed_folders;
}

static struct paper_peer describe_peer(struct computer *on, const struct computer *other)
{
	return paper_mine_peer(home_decide(on), &other->key.pub);
}

/* Returns true if anything has changed. */
static bool review_paper(struct computer *c)
{
	struct home *h = c->home;

	for (size_t k = 0; k < h->devices_count; k++) {
		if (!c->messages[k].has_paper)
			continue;
		const struct paper_report report = {.from = describe_peer(c, &h->devices[k]),
						    .key = c->messages[k].paper};

		if (paper_hear(&c->paper, &report))
			return c->is_stale = true;
	}
	for (size_t k = 0; c->paper.exists && k < h->folders_count; k++) {
		if (!c->replicas[k].roster)
			continue;
		const struct paper_folder folder = home_paper_folder(c, k);

		if (!paper_is_promoted(&c->paper, is_source_revoked(c), &folder))
			continue;
		make_owner(c, k, &c->paper.key);
		return true;
	}
	return false;
}

/* ---- meetings ---- */

static void write_reports(struct computer *from, const struct computer *to, struct wr *list)
{
	const struct mine *m = home_decide(from);
	struct mine_report report, told;

	memset(&report, 0, sizeof(report)); /* Lists are compared byte by byte. */
	report.from = from->key.pub;
	for (size_t k = 0; from->is_old && mine_find(&m->own, &to->key.pub) && k < m->own.count;
	     k++) {
		report.device = m->own.at[k].device;
		report.role = m->own.at[k].role;
		if (m->own.at[k].answer)
			wr_raw(list, &report, sizeof(report));
	}
	for (size_t cursor = 0; !from->is_old && mine_next_told(m, &to->key.pub, &cursor, &told);) {
		if (from->runs_0_11 && told.role != ROLE_NONE &&
		    device_equal(&told.device, &to->key.pub))
			continue;
		report.device = told.device;
		report.role = told.role;
		report.stamp_ms = from->runs_0_11 ? mine_find_answer(m, &told.device)->stamp_ms
						  : told.stamp_ms;
		report.is_inherited = told.is_inherited;
		wr_raw(list, &report, sizeof(report));
	}
}

static bool send_message(struct computer *from, struct computer *to)
{
	struct home_message *held = &to->messages[home_number(from)];
	const struct paper_peer peer = describe_peer(from, to);
	const bool has_paper =
		!from->is_old && paper_is_told(&from->paper, home_trusts_paper(from), &peer);
	auto_wr reports = {0};

	write_reports(from, to, &reports);
	if (bytes_equal(wr_view(&reports), wr_view(&held->reports)) &&
	    has_paper == held->has_paper &&
	    (!has_paper || device_equal(&held->paper, &from->paper.key)))
		return false;
	wr_reset(&held->reports);
	wr_bytes(&held->reports, wr_view(&reports));
	held->has_paper = has_paper;
	held->paper = from->paper.key;
	return to->is_stale = true;
}

/* A member takes records only from members.  A former member still hears of its removal. */
static bool meet(struct computer *from, struct computer *to)
{
	bool has_changed = false, has_session = false;

	for (size_t k = 0; k < from->home->folders_count; k++) {
		if (!from->replicas[k].roster || !to->replicas[k].roster)
			continue;
		if (home_role(to, k, from) == ROLE_NONE && home_role(from, k, from) == ROLE_NONE)
			continue;
		has_changed |= copy_records(from, k, to);
		has_session |= home_role(from, k, to) != ROLE_NONE &&
			       home_role(from, k, from) != ROLE_NONE;
	}
	return (has_session && send_message(from, to)) || has_changed;
}

static bool meet_all(struct computer *c)
{
	struct home *h = c->home;
	bool has_changed = false;

	for (struct computer *from = h->devices; from < h->devices + h->devices_count; from++)
		if (from != c && from->is_awake)
			has_changed |= meet(from, c);
	(void)home_decide(c);
	return review_paper(c) || has_changed;
}

void home_settle(struct home *h)
{
	for (int round = 0;; round++) {
		bool has_changed = false;

		assert(round < ROUNDS_MAX); /* The messages must not oscillate. */
		for (struct computer *c = h->devices; c < h->devices + h->devices_count; c++)
			has_changed |= c->is_awake && meet_all(c);
		if (!has_changed)
			return;
	}
}
