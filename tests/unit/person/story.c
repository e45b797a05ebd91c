// SPDX-License-Identifier: MIT
/* story.c - two people, their shared NAS and a team, and what must hold for them */
#include "story.h"
#include "person/mine_answers.h"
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
	return story_owner_of(s, c) == p || (c == s->nas && s->uses_nas[p]);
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
	TELL(s, "== %s", name);
	for (enum person p = ALICE; p < PEOPLE; p++) {
		s->first[p] = story_add_computer(s, p);
		(void)story_create_private(s, s->first[p]);
	}
	s->nas = story_add_computer(s, BOTH);
	s->nas->is_old = story_chance(s, 4);
	s->nas->keeps_offers = story_chance(s, 2);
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
	const struct mine_answer *answer;

	for (size_t cursor = 0; (answer = mine_next_told(home_decide(on), &to->key.pub, &cursor));)
		if (answer->role != ROLE_NONE)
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

void story_check_safe(struct story *s)
{
	story_wake_all(s);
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
}
