// SPDX-License-Identifier: MIT
/* story.c - two people, their shared NAS and a team, and what must hold for them */
#include "story.h"
#include "person/mine_answers.h"
#include "person/personal_circle.h"
#include <inttypes.h>
#include <stdlib.h>

void story_check(const struct story *s, bool holds, const char *what, const struct computer *on,
		 size_t about)
{
	if (holds)
		return;
	printf("%s, seed %" PRIu64 ": on computer %zu, %s %zu\n", s->name, s->home->seed,
	       home_number(on), what, about);
	abort();
}

bool story_chance(struct story *s, uint64_t one_in)
{
	return rng_below(&s->rng, one_in) == 0;
}

enum person story_owner_of(const struct story *s, const struct computer *c)
{
	return s->owner[home_number(c)];
}

void story_wake_all(struct story *s)
{
	EACH (c, s)
		c->is_awake = story_owner_of(s, c) < THIEF;
	home_settle(s->home);
}

struct computer *story_add_computer(struct story *s, enum person p)
{
	struct computer *c = home_add_computer(s->home);

	s->owner[home_number(c)] = p;
	return c;
}

bool story_is_private_of(const struct story *s, size_t folder, enum person p)
{
	return s->folder_owner[folder] == p && s->is_private[folder];
}

static bool is_only_for(const struct story *s, const struct computer *on, size_t folder,
			enum person p)
{
	EACH (c, s)
		if (story_owner_of(s, c) == (enum person) !p && home_role(on, folder, c))
			return false;
	return s->folder_owner[folder] == p;
}

/* ---- actions ---- */

static bool serves_both(const struct story *s, const struct computer *c)
{
	return c == s->nas && s->uses_nas[ALICE] && s->uses_nas[BOB];
}

/* The people tell the truth, but sometimes a script sets up the NAS. */
static enum mine_sharing ask(void *story, const struct computer *on)
{
	struct story *s = story;

	if (on == s->nas && story_chance(s, 3))
		return MINE_NOBODY_ASKED;
	return serves_both(s, on) ? MINE_SEVERAL_PEOPLE : MINE_ONE_PERSON;
}

static void answer_sharing(struct story *s)
{
	EACH (c, s)
		if (story_owner_of(s, c) <= BOTH &&
		    home_decide(c)->facts.sharing == MINE_NOBODY_ASKED)
			home_set_shared(c, serves_both(s, c));
	home_settle(s->home);
}

void story_upgrade_all(struct story *s)
{
	EACH (c, s) {
		if (!c->runs_0_11)
			continue;
		TELL(s, "%zu is upgraded", home_number(c));
		home_upgrade(c);
		home_settle(s->home);
	}
}

static void offer(struct story *s, struct computer *from, size_t folder, struct computer *to,
		  enum role role)
{
	const enum person p = story_owner_of(s, to);

	story_check(s, p == s->folder_owner[folder] || p == BOTH,
		    "C1: another person is offered folder", from, folder);
	home_admit(from, folder, to, role);
}

size_t story_create_private(struct story *s, struct computer *c)
{
	const enum person p = story_owner_of(s, c);
	const struct mine_set own = home_decide(c)->own;
	const bool has_paper = home_trusts_paper(c);
	const size_t folder = home_create(c);

	TELL(s, "%zu creates folder %zu", home_number(c), folder);
	s->folder_owner[folder] = p;
	s->is_private[folder] = true;
	if (has_paper)
		home_give_paper(c, folder, &c->paper.key);
	for (size_t k = 0; k < own.count; k++)
		if (!own.at[k].is_only_served)
			offer(s, c, folder, home_find(s->home, &own.at[k].device), own.at[k].role);
	return folder;
}

void story_pair_own(struct story *s, struct computer *inviter, enum person p,
		    struct computer *joiner)
{
	bool is_chosen[HOME_FOLDERS_MAX] = {false};
	struct coverage_terms terms;

	TELL(s, "%zu pairs %zu", home_number(inviter), home_number(joiner));
	for (size_t k = 0; k < s->home->folders_count; k++) {
		const struct membership *folder = home_membership(inviter, k);

		is_chosen[k] =
			folder && coverage_propose(inviter->mine, folder) == COVERAGE_INCLUDED;
		story_check(s, !is_chosen[k] || is_only_for(s, inviter, k, p),
			    "C1: a pairing proposes folder", inviter, k);
	}
	joiner->is_awake = true;
	home_pair(inviter, p, joiner);
	for (size_t k = 0; k < s->home->folders_count; k++) {
		if (is_chosen[k] && coverage_judge(home_decide(inviter), &joiner->key.pub,
						   &s->home->folders[k], &terms) == COVERAGE_DUE)
			offer(s, inviter, k, joiner, terms.role);
		story_check(s,
			    inviter == s->nas || !story_is_private_of(s, k, p) ||
				    home_role(inviter, k, joiner),
			    "C5: a pairing leaves out folder", inviter, k);
	}
	home_settle(s->home);
}

bool story_is_used_by(const struct story *s, const struct computer *c, enum person p)
{
	if (c == s->nas)
		return s->uses_nas[p];
	return story_owner_of(s, c) == p || story_owner_of(s, c) == BOTH;
}

static void confirm(struct computer *on, const struct computer *other)
{
	if (!home_is_mine(on, other))
		home_answer(on, other, ROLE_ADMIN, MINE_TYPED);
}

static void confirm_all(struct story *s, enum person p)
{
	EACH (a, s) {
		EACH (b, s) {
			if (story_owner_of(s, a) != p || !story_is_used_by(s, b, p))
				continue;
			confirm(a, b);
			confirm(b, a);
		}
	}
}

void story_introduce_by_hand(struct story *s, enum person p)
{
	story_wake_all(s);
	confirm_all(s, p);
	home_settle(s->home);
	/* A yes lets that computer's revocations count, which may part others. */
	confirm_all(s, p);
	EACH (c, s)
		if (story_owner_of(s, c) == p && s->paper[p] && !home_trusts_paper(c))
			c->paper = paper_choose(&c->paper, &s->paper[p]->key.pub);
	home_settle(s->home);
}

void story_answer_notes(struct story *s)
{
	story_wake_all(s);
	EACH (on, s) {
		EACH (other, s)
			if (story_owner_of(s, on) < PEOPLE &&
			    story_owner_of(s, other) == story_owner_of(s, on) &&
			    home_has_note(on, other))
				home_answer(on, other, ROLE_ADMIN, MINE_TYPED);
	}
	home_settle(s->home);
}

void story_use_paper(struct story *s, struct computer *c, const struct computer *paper)
{
	c->paper = paper_choose(&c->paper, &paper->key.pub);
	c->is_stale = true;
	for (size_t k = 0; k < s->home->folders_count; k++) {
		if (!home_membership(c, k))
			continue;
		const struct paper_folder folder = home_paper_folder(c, k);

		if (paper_judge(&c->paper, &folder) == PAPER_DUE)
			home_give_paper(c, k, &c->paper.key);
	}
	home_settle(s->home);
}

struct computer *story_print_foreign(struct story *s, struct computer *c)
{
	struct computer *paper = home_add_paper(s->home);

	TELL(s, "a stranger prints paper %zu on %zu", home_number(paper), home_number(c));
	s->owner[home_number(paper)] = NOBODY;
	c->paper = paper_choose(&c->paper, &paper->key.pub);
	c->is_stale = c->is_awake = true;
	home_settle(s->home);
	return paper;
}

void story_print(struct story *s, struct computer *c)
{
	const enum person p = story_owner_of(s, c);

	assert(!s->paper[p]);
	story_wake_all(s);
	s->paper[p] = home_add_paper(s->home);
	s->owner[home_number(s->paper[p])] = NOBODY;
	TELL(s, "%zu prints paper %zu", home_number(c), home_number(s->paper[p]));
	story_use_paper(s, c, s->paper[p]);
}

void story_begin(struct story *s, uint64_t seed, const char *name, bool is_told)
{
	*s = (struct story){.home = home_new(seed), .name = name, .is_told = is_told};
	rng_init_number(&s->rng, seed);
	s->home->ask = ask;
	s->home->user = s;
	TELL(s, "== %s", name);
	for (enum person p = ALICE; p < PEOPLE; p++) {
		s->first[p] = story_add_computer(s, p);
		(void)story_create_private(s, s->first[p]);
	}
	s->nas = story_add_computer(s, BOTH);
	s->nas->is_old = story_chance(s, 4);
	s->nas->keeps_offers = story_chance(s, 2);
	s->nas->runs_0_11 = !s->nas->is_old && story_chance(s, 2);
	s->first[ALICE]->runs_0_11 = story_chance(s, 3);
	s->boss = story_add_computer(s, BOSS);
	s->folder_owner[home_create(s->boss)] = BOSS;
	s->folder_owner[home_create(s->boss)] = BOSS;
	TELL(s, "the NAS is %s, and %s", s->nas->is_old ? "old" : "new",
	     s->nas->keeps_offers ? "keeps offers" : "asks");
}

/* ---- the checks ---- */

/* Return true if a device is told an answer other than a no. */
static bool is_told_a_yes(struct computer *on, const struct computer *to)
{
	struct mine_report told;

	for (size_t cursor = 0; mine_next_told(home_decide(on), &to->key.pub, &cursor, &told);)
		if (told.role != ROLE_NONE)
			return true;
	return false;
}

static void check_stranger(struct story *s, struct computer *on, const struct computer *other)
{
	const size_t number = home_number(other);

	story_check(s, !home_is_mine(on, other), "C1: the user owns", on, number);
	if (story_owner_of(s, other) == BOSS)
		story_check(s, !is_told_a_yes(on, other), "C1: the answers are told to", on,
			    number);
	if (other == s->paper[ALICE] || other == s->paper[BOB])
		story_check(s,
			    mine_describe(on->mine, &other->key.pub).standing == STANDING_UNKNOWN,
			    "C2: a paper counts as computer", on, number);
}

/* Check what a pairing would do with a folder now. */
static void check_coverage(struct story *s, struct computer *on, size_t folder)
{
	const struct membership *known = home_membership(on, folder);
	struct coverage_terms terms;

	if (!known)
		return;
	if (coverage_propose(on->mine, known) == COVERAGE_INCLUDED)
		story_check(s, known->own_role == ROLE_ADMIN, "C5: a pairing cannot offer folder",
			    on, folder);
	EACH (to, s) {
		if (coverage_judge(on->mine, &to->key.pub, &known->id, &terms) != COVERAGE_DUE)
			continue;
		story_check(s,
			    story_owner_of(s, to) == story_owner_of(s, on) ||
				    story_owner_of(s, to) == BOTH,
			    "C1: an offer is due to", on, home_number(to));
		story_check(s, known->own_role == ROLE_ADMIN && !home_role(on, folder, to),
			    "C5: an impossible offer is due to", on, home_number(to));
	}
}

void story_check_no_warning(struct story *s, struct computer *on, size_t folder)
{
	EACH (member, s)
		story_check(s, story_owner_of(s, member) > BOTH || !home_effect(on, folder, member),
			    "C3: there is a warning about", on, home_number(member));
}

static void check_default_paper(struct story *s, struct computer *on)
{
	const struct computer *own = s->paper[story_owner_of(s, on)];

	if (home_trusts_paper(on))
		story_check(s, own && device_equal(&on->paper.key, &own->key.pub),
			    "C6: a new folder gets paper", on,
			    home_number(home_find(s->home, &on->paper.key)));
}

static bool is_one_persons(const struct story *s, const struct computer *a,
			   const struct computer *b)
{
	for (enum person p = ALICE; p < PEOPLE; p++)
		if (story_is_used_by(s, a, p) && story_is_used_by(s, b, p))
			return true;
	return false;
}

/* The result is valid until the next call. */
static const struct personal_circle *circle_of(struct computer *c, size_t folder)
{
	static struct personal_circle circle;
	const struct membership *known = home_membership(c, folder);

	personal_circle_decide(c->mine, &c->paper, known, &circle);
	return &circle;
}

/* A computer seals for another only if that one accepts it in turn. */
static bool seals_for(struct computer *writer, size_t folder, struct computer *reader)
{
	const struct personal_circle *circle = circle_of(writer, folder);
	bool is_chosen = false;

	for (size_t k = 0; k < circle->computers_count; k++)
		is_chosen |= device_equal(&circle->computers[k], &reader->key.pub);
	if (!is_chosen || !reader->replicas[folder].roster)
		return false;
	circle = circle_of(reader, folder);
	for (size_t k = 0; k < circle->accepted_count; k++)
		if (device_equal(&circle->accepted[k].device, &writer->key.pub))
			return true;
	return false;
}

static void check_secrets(struct story *s, struct computer *on, size_t folder)
{
	const bool is_env_shared = !home_keeps_env_personal(on, folder);

	EACH (reader, s) {
		if (reader == on || home_role(on, folder, reader) < ROLE_READER)
			continue;
		if (membership_seat(home_membership(on, folder), &reader->key.pub)->is_key)
			continue;
		if (serves_both(s, on) || serves_both(s, reader))
			story_check(s, !seals_for(on, folder, reader),
				    "C10: a shared computer seals with", on, home_number(reader));
		if (is_one_persons(s, on, reader) && !serves_both(s, on))
			continue;
		story_check(s, !is_env_shared, "C9: a new .env reaches", on, home_number(reader));
		story_check(s, !seals_for(on, folder, reader), "C10: a copy is sealed for", on,
			    home_number(reader));
	}
}

void story_check_secrets(struct story *s)
{
	EACH (on, s)
		for (size_t k = 0; story_owner_of(s, on) <= BOTH && k < s->home->folders_count; k++)
			if (home_role(on, k, on) && !on->is_old && !on->runs_0_11)
				check_secrets(s, on, k);
}

/* C11, for the computers that the person still has and has said nothing against. */
static void check_notes(struct story *s, struct computer *on)
{
	EACH (other, s) {
		bool *was_mine = &s->was_mine[home_number(on)][home_number(other)];
		const bool is_mine = home_is_mine(on, other);
		const bool is_kept = is_one_persons(s, on, other) &&
				     !s->is_handed_down[home_number(other)] &&
				     !s->is_handed_down[home_number(on)];

		if (*was_mine && !is_mine && is_kept &&
		    mine_shares_folder(on->mine, &other->key.pub))
			story_check(s,
				    home_has_note(on, other) ||
					    home_whose(on, other) < WHOSE_UNKNOWN,
				    "C11: nothing is said about", on, home_number(other));
		*was_mine = is_mine && !on->runs_0_11;
	}
}

void story_check_safe(struct story *s)
{
	story_wake_all(s);
	story_check_secrets(s);
	EACH (on, s) {
		const enum person p = story_owner_of(s, on);

		for (size_t k = 0; p <= BOTH && k < s->home->folders_count; k++)
			if (s->is_private[k] && home_role(on, k, on))
				story_check_no_warning(s, on, k);
		if (p >= PEOPLE)
			continue;
		EACH (other, s)
			if (story_owner_of(s, other) != p && story_owner_of(s, other) != BOTH)
				check_stranger(s, on, other);
		for (size_t k = 0; k < s->home->folders_count; k++)
			check_coverage(s, on, k);
		check_default_paper(s, on);
		check_notes(s, on);
	}
}

static void check_stolen(struct story *s, struct computer *on, const struct computer *stolen,
			 enum role lowest_role)
{
	const size_t number = home_number(stolen);

	for (size_t k = 0; k < s->home->folders_count; k++)
		if (home_role(on, k, on) >= lowest_role && home_role(on, k, stolen))
			story_check(s, home_effect(on, k, stolen) == REVOCATION_COUNTS,
				    "C4: the stolen computer counts in folder", on, k);
	story_check(s, !home_is_mine(on, stolen), "C4: the user still owns", on, number);
	story_check(s, mine_describe(on->mine, &stolen->key.pub).standing != STANDING_MEMBER,
		    "C4: offers are still open to", on, number);
	story_check(s, !home_has_note(on, stolen), "C11: a yes is advised for", on, number);
	story_check(s, !is_told_a_yes(on, stolen), "C4: the answers are still told to", on, number);
}

void story_check_stolen_on(struct story *s, struct computer *on, const struct computer *stolen)
{
	check_stolen(s, on, stolen, ROLE_HELPER);
}

/* Return true if a computer has an answer about a stolen one, or about its revoker. */
static bool is_near_theft(struct computer *on, enum person p, const struct computer *stolen)
{
	const struct membership *first = home_membership(on, p);
	const struct membership_removal *r = NULL;

	while (first && (r = membership_next_removal(first, &stolen->key.pub, r)))
		if (mine_find_answer(on->mine, &r->author))
			return true;
	return mine_find_answer(on->mine, &stolen->key.pub) != NULL;
}

void story_check_stolen(struct story *s, enum person p, const struct computer *stolen)
{
	story_wake_all(s);
	EACH (on, s)
		if (story_owner_of(s, on) == p)
			/* See "Limits" in src/person/README.md. */
			check_stolen(s, on, stolen,
				     is_near_theft(on, p, stolen) ? ROLE_HELPER : ROLE_ADMIN);
}

static void check_owner_key(struct story *s, struct computer *on, size_t folder)
{
	const struct computer *paper = s->paper[s->folder_owner[folder]];
	const struct paper_folder facts = home_paper_folder(on, folder);

	story_check(s, facts.has_owner_key == (paper != NULL), "C2: no paper owns folder", on,
		    folder);
	story_check(s, !paper || device_equal(&facts.owner_key, &paper->key.pub),
		    "C2: another paper owns folder", on, folder);
}

/* Run "peerfs own" where "status" says that a yes has not been returned. */
static void return_yeses(struct story *s)
{
	EACH (on, s) {
		EACH (other, s)
			if (story_owner_of(s, on) < PEOPLE &&
			    home_whose(on, other) == WHOSE_UNRETURNED)
				home_answer(other, on, ROLE_ADMIN, MINE_TYPED);
	}
	home_settle(s->home);
}

static bool is_all_upgraded(const struct story *s)
{
	EACH (c, s)
		if (c->is_old || c->runs_0_11)
			return false;
	return true;
}

static void check_private_secrets(struct story *s, struct computer *on, size_t folder)
{
	bool has_stranger = false; /* Some scripts leave a thief or a visitor in the folder. */

	EACH (other, s) {
		const struct membership_seat *seat =
			membership_seat(home_membership(on, folder), &other->key.pub);

		if (seat && !seat->is_key && seat->role >= ROLE_READER)
			has_stranger |= !story_is_used_by(s, other, story_owner_of(s, on));
	}
	story_check(s, home_keeps_env_personal(on, folder) == has_stranger,
		    "C9: a new .env is misjudged in folder", on, folder);
	EACH (other, s) {
		if (other == on || !is_one_persons(s, on, other) || serves_both(s, other))
			continue;
		story_check(s, !home_role(on, folder, other) || seals_for(on, folder, other),
			    "C10: no copy is sealed for", on, home_number(other));
	}
}

static void check_own_secrets(struct story *s)
{
	answer_sharing(s);
	if (!is_all_upgraded(s))
		return;
	return_yeses(s);
	answer_sharing(s);
	EACH (on, s) {
		const enum person p = story_owner_of(s, on);

		story_check(s, p > BOTH || home_decide(on)->is_shared == serves_both(s, on),
			    "C12: the number of people is wrong on", on, home_number(on));
		for (size_t k = 0; p < PEOPLE && k < s->home->folders_count; k++)
			if (story_is_private_of(s, k, p) && home_role(on, k, on))
				check_private_secrets(s, on, k);
	}
}

void story_check_all(struct story *s)
{
	story_check_safe(s);
	EACH (on, s) {
		const enum person p = story_owner_of(s, on);

		for (size_t k = 0; p <= BOTH && k < s->home->folders_count; k++)
			if (s->is_private[k] && home_role(on, k, on))
				check_owner_key(s, on, k);
		if (p >= PEOPLE)
			continue;
		EACH (other, s)
			if (story_is_used_by(s, other, p))
				story_check(s, home_is_mine(on, other), "C5: the user does not own",
					    on, home_number(other));
		if (s->uses_nas[p])
			story_check(s, home_is_mine(s->nas, on), "C5: no folders are kept for",
				    s->nas, home_number(on));
	}
	check_own_secrets(s);
	story_check_safe(s);
}
