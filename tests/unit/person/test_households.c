// SPDX-License-Identifier: MIT
/*
 * test_households.c - a seeded simulation of two people, their shared NAS and a team
 *
 * The people accept every default.  The story knows whose each computer and folder is, and the
 * rules do not.  It checks:
 *
 * C1  No private folder reaches another person without a yes.
 * C2  A person's paper recovers each of their folders, and no other.
 * C3  A kept computer is never called revoked in a private folder.
 * C4  A stolen computer that has been revoked counts in no folder of its revoker's.
 * C5  A person's computers know each other, and a pairing gives a new one all private folders.
 *
 * "test_households SEED" tells the story of one seed.  PEERFS_FULL=1 runs more seeds.
 */
#include "base/rng.h"
#include "fake_suite.h"
#include "home.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEEDS 300
#define SEEDS_FULL 2000
#define STEPS 30
#define COMPUTERS_MAX 6 /* that the two people have at a time */

enum person { ALICE, BOB, PEOPLE, BOTH = PEOPLE, BOSS, THIEF, NOBODY };

struct story {
	struct home *home;
	struct rng rng;
	bool is_told;
	enum person owner[HOME_DEVICES_MAX];
	enum person folder_owner[HOME_FOLDERS_MAX];
	bool is_disowned[HOME_DEVICES_MAX]; /* the other person has said no to it, or revoked it */
	bool is_private[HOME_FOLDERS_MAX];
	struct computer *first[PEOPLE], *paper[PEOPLE], *nas, *boss;
	bool uses_nas[PEOPLE];
};

#define EACH(c, s)                                                                                 \
	for (struct computer * (c) = (s)->home->devices;                                           \
	     (c) < (s)->home->devices + (s)->home->devices_count; (c)++)
#define TELL(s, ...) ((s)->is_told ? (void)printf(__VA_ARGS__), (void)puts("") : (void)0)

static void check(const struct story *s, bool holds, const char *what, const struct computer *on,
		  size_t about)
{
	if (holds)
		return;
	printf("seed %" PRIu64 ": on computer %zu, %s %zu\n", s->home->seed, home_number(on), what,
	       about);
	abort();
}

static bool chance(struct story *s, uint64_t one_in)
{
	return rng_below(&s->rng, one_in) == 0;
}

static enum person owner_of(const struct story *s, const struct computer *c)
{
	return s->owner[home_number(c)];
}

static size_t count_computers(const struct story *s, enum person p)
{
	size_t count = 0;

	EACH (c, s)
		count += owner_of(s, c) == p;
	return count;
}

/* Choose one of a person's computers other than except, and switch it on. */
static struct computer *pick(struct story *s, enum person p, const struct computer *except)
{
	struct computer *chosen = NULL;
	uint64_t seen = 0;

	EACH (c, s)
		if (owner_of(s, c) == p && c != except && chance(s, ++seen))
			chosen = c;
	assert(chosen);
	chosen->is_awake = true;
	home_settle(s->home);
	return chosen;
}

static void wake_all(struct story *s)
{
	EACH (c, s)
		c->is_awake = owner_of(s, c) < THIEF;
	home_settle(s->home);
}

/* Let some of the people's computers miss what happens next. */
static void let_some_sleep(struct story *s)
{
	EACH (c, s)
		if (owner_of(s, c) <= BOTH && chance(s, 3))
			c->is_awake = false;
}

static struct computer *add_computer(struct story *s, enum person p)
{
	struct computer *c = home_add_computer(s->home);

	s->owner[home_number(c)] = p;
	return c;
}

static bool has_room(const struct story *s)
{
	return s->home->devices_count + 2 <= HOME_DEVICES_MAX &&
	       count_computers(s, ALICE) + count_computers(s, BOB) < COMPUTERS_MAX;
}

static bool is_private_of(const struct story *s, size_t folder, enum person p)
{
	return s->folder_owner[folder] == p && s->is_private[folder];
}

static bool is_only_for(const struct story *s, const struct computer *on, size_t folder,
			enum person p)
{
	EACH (c, s)
		if (owner_of(s, c) == (enum person) !p && home_role(on, folder, c))
			return false;
	return s->folder_owner[folder] == p;
}

/* ---- folders and computers ---- */

static void offer(struct story *s, struct computer *from, size_t folder, struct computer *to,
		  enum role role)
{
	const enum person p = owner_of(s, to);

	check(s, p == s->folder_owner[folder] || p == BOTH, "C1: another person is offered folder",
	      from, folder);
	home_admit(from, folder, to, role);
}

static size_t create_private(struct story *s, struct computer *c)
{
	const enum person p = owner_of(s, c);
	const struct mine_set own = home_decide(c)->own;
	const bool has_paper = home_trusts_paper(c);
	const size_t folder = home_create(c);

	TELL(s, "%zu creates folder %zu", home_number(c), folder);
	s->folder_owner[folder] = p;
	s->is_private[folder] = true;
	if (has_paper)
		home_give_paper(c, folder, &c->paper.key);
	for (size_t k = 0; k < own.count; k++)
		offer(s, c, folder, home_find(s->home, &own.at[k].device), own.at[k].role);
	return folder;
}

static void step_create(struct story *s, enum person p)
{
	if (s->home->folders_count < HOME_FOLDERS_MAX)
		(void)create_private(s, pick(s, p, NULL));
}

/* Pair a computer through the person's first folder, and take the proposal for the others. */
static void pair_own(struct story *s, struct computer *inviter, enum person p,
		     struct computer *joiner)
{
	bool is_chosen[HOME_FOLDERS_MAX] = {false};
	struct coverage_terms terms;

	TELL(s, "%zu pairs %zu", home_number(inviter), home_number(joiner));
	for (size_t k = 0; k < s->home->folders_count; k++) {
		const struct membership *folder = home_membership(inviter, k);

		is_chosen[k] =
			folder && coverage_propose(inviter->mine, folder) == COVERAGE_INCLUDED;
		check(s, !is_chosen[k] || is_only_for(s, inviter, k, p),
		      "C1: a pairing proposes folder", inviter, k);
	}
	joiner->is_awake = true;
	home_pair(inviter, p, joiner);
	for (size_t k = 0; k < s->home->folders_count; k++) {
		if (is_chosen[k] && coverage_judge(home_decide(inviter), &joiner->key.pub,
						   &s->home->folders[k], &terms) == COVERAGE_DUE)
			offer(s, inviter, k, joiner, terms.role);
		check(s,
		      inviter == s->nas || !is_private_of(s, k, p) || home_role(inviter, k, joiner),
		      "C5: a pairing leaves out folder", inviter, k);
	}
	home_settle(s->home);
}

static void step_pair(struct story *s, enum person p)
{
	if (!has_room(s))
		return;
	wake_all(s);
	struct computer *inviter = pick(s, p, NULL);

	pair_own(s, inviter, p, add_computer(s, p));
}

static void step_pair_nas(struct story *s, enum person p)
{
	if (s->uses_nas[p])
		return;
	wake_all(s);
	s->uses_nas[p] = true;
	pair_own(s, pick(s, p, NULL), p, s->nas);
}

static bool is_used_by(const struct story *s, const struct computer *c, enum person p)
{
	return owner_of(s, c) == p || (c == s->nas && s->uses_nas[p]);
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
			if (owner_of(s, a) != p || !is_used_by(s, b, p))
				continue;
			confirm(a, b);
			confirm(b, a);
		}
	}
}

/* Do what peerfs advises where two of a person's computers do not know each other. */
static void introduce_by_hand(struct story *s, enum person p)
{
	wake_all(s);
	confirm_all(s, p);
	home_settle(s->home);
	confirm_all(s,
		    p); /* A yes lets that computer's revocations count, which may part others. */
	EACH (c, s)
		if (owner_of(s, c) == p && s->paper[p] && !home_trusts_paper(c))
			c->paper = paper_choose(&c->paper, &s->paper[p]->key.pub);
	home_settle(s->home);
}

static void step_print(struct story *s, enum person p)
{
	struct computer *c = s->first[p];

	if (s->paper[p])
		return;
	wake_all(s);
	s->paper[p] = home_add_paper(s->home);
	s->owner[home_number(s->paper[p])] = NOBODY;
	TELL(s, "%zu prints paper %zu", home_number(c), home_number(s->paper[p]));
	c->paper = paper_choose(&c->paper, &s->paper[p]->key.pub);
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

/* ---- other people ---- */

/* Create a folder for all computers of both people.  Half of the time, the inviter is asked. */
static void step_share(struct story *s, enum person p)
{
	if (s->home->folders_count == HOME_FOLDERS_MAX)
		return;
	struct computer *founder = pick(s, p, NULL);
	const size_t folder = home_create(founder);
	const bool is_asked = chance(s, 2);

	TELL(s, "%zu shares folder %zu, %s", home_number(founder), folder,
	     is_asked ? "asked" : "unasked");
	s->folder_owner[folder] = p;
	EACH (c, s) {
		if (c == founder || owner_of(s, c) > BOTH || (c == s->nas && !s->uses_nas[p]))
			continue;
		const bool is_partner = owner_of(s, c) == (enum person) !p;

		home_admit(founder, folder, c, is_partner ? ROLE_WRITER : ROLE_ADMIN);
		if (!is_partner || !is_asked)
			continue;
		home_answer(founder, c, ROLE_NONE, MINE_INVITED);
		s->is_disowned[home_number(c)] = true;
	}
}

/* An admin revokes all computers of a person from a folder that is not that person's. */
static void expel(struct story *s, struct computer *admin, size_t folder, enum person p)
{
	TELL(s, "%zu expels person %d from folder %zu", home_number(admin), p, folder);
	EACH (c, s) {
		if (owner_of(s, c) != p || home_role(admin, folder, c) == ROLE_NONE)
			continue;
		home_remove(admin, folder, c, MEMBER_REMOVE);
		s->is_disowned[home_number(c)] |= admin != s->boss;
	}
}

static void step_stop_sharing(struct story *s, enum person p)
{
	struct computer *c = pick(s, p, NULL);

	for (size_t k = 0; k < s->home->folders_count; k++)
		if (s->folder_owner[k] == p && !s->is_private[k] &&
		    home_role(c, k, c) == ROLE_ADMIN)
			expel(s, c, k, (enum person) !p);
}

static void step_team(struct story *s, enum person p)
{
	const size_t folder = PEOPLE + (size_t)rng_below(&s->rng, 2);

	home_settle(s->home);
	if (chance(s, 2)) {
		expel(s, s->boss, folder, p);
		return;
	}
	TELL(s, "person %d joins the team's folder %zu", p, folder);
	EACH (c, s)
		if (owner_of(s, c) == p && home_role(s->boss, folder, c) == ROLE_NONE)
			home_admit(s->boss, folder, c, ROLE_WRITER);
}

/* ---- losing a computer ---- */

static bool can_lose_one(struct story *s, enum person p)
{
	if (count_computers(s, p) < 2 || !s->paper[p])
		return false;
	wake_all(s);
	return true;
}

/* The last admin cannot leave a folder. */
static void appoint_successor(struct computer *old, size_t folder, struct computer *other)
{
	const enum role role = home_role(old, folder, other);

	if (home_role(old, folder, old) != ROLE_ADMIN || role == ROLE_ADMIN)
		return;
	if (role == ROLE_NONE)
		home_admit(old, folder, other, ROLE_ADMIN);
	else
		home_set_role(old, folder, other, ROLE_ADMIN);
}

/* Without --force, a computer leaves only when a member hears that. */
static void wake_a_member(struct story *s, const struct computer *leaver, size_t folder)
{
	struct computer *member = NULL;

	EACH (c, s) {
		if (c == leaver || owner_of(s, c) >= THIEF || !home_role(leaver, folder, c))
			continue;
		if (c->is_awake)
			return;
		member = c;
	}
	if (member)
		member->is_awake = true;
}

/* It leaves its folders one by one, or another computer retires it. */
static struct computer *retire(struct story *s, enum person p, bool leaves)
{
	struct computer *old = pick(s, p, NULL);

	let_some_sleep(s);
	struct computer *other = pick(s, p, old);

	TELL(s, "%zu %s, beside %zu", home_number(old), leaves ? "leaves" : "is retired",
	     home_number(other));
	old->is_awake = leaves;
	for (size_t k = 0; k < s->home->folders_count; k++) {
		if (!old->replicas[k].roster)
			continue;
		appoint_successor(old, k, other);
		wake_a_member(s, old, k);
		if (!leaves && home_role(other, k, other) == ROLE_ADMIN && home_role(other, k, old))
			home_remove(other, k, old, MEMBER_RETIRE);
		else
			home_leave(old, k);
		home_settle(s->home);
	}
	s->owner[home_number(old)] = NOBODY;
	old->is_awake = false;
	return old;
}

static void step_replace(struct story *s, enum person p)
{
	if (can_lose_one(s, p))
		(void)retire(s, p, chance(s, 2));
}

static void step_hand_down(struct story *s, enum person p)
{
	const enum person heir = (enum person) !p;

	if (!can_lose_one(s, p))
		return;
	struct computer *c = retire(s, p, true);

	wake_all(s);
	s->owner[home_number(c)] = heir;
	pair_own(s, pick(s, heir, c), heir, c);
	if (!s->is_disowned[home_number(c)])
		return;
	EACH (on, s) /* An old no or revocation stays until the user says yes. */
		if (on != c && is_used_by(s, on, heir))
			home_answer(on, c, ROLE_ADMIN, MINE_TYPED);
	introduce_by_hand(s, heir);
}

/* The thief names an accomplice, and may revoke one of the owner's computers. */
static void misuse(struct story *s, enum person p, struct computer *stolen, struct computer *victim)
{
	struct computer *accomplice = add_computer(s, THIEF);

	TELL(s, "the thief pairs %zu", home_number(accomplice));
	home_pair(stolen, p, accomplice);
	if (chance(s, 2)) {
		TELL(s, "the thief revokes %zu", home_number(victim));
		home_remove(stolen, p, victim, MEMBER_REMOVE);
	}
	home_settle(s->home);
	if (chance(s, 3)) {
		TELL(s, "the thief leaves the folders");
		for (size_t k = 0; k < s->home->folders_count; k++)
			if (is_private_of(s, k, p))
				home_leave(stolen, k);
		home_settle(s->home);
	}
	accomplice->is_awake = false;
}

static void recover(struct story *s, enum person p, size_t folder, struct computer *at)
{
	uint32_t kept = 0;

	EACH (c, s)
		if (owner_of(s, c) == p || (c == s->nas && home_role(at, folder, c)))
			kept |= 1U << home_number(c);
	home_recover(s->paper[p], folder, at, kept);
}

static void check_stolen(struct story *s, enum person p, const struct computer *stolen,
			 const struct computer *revoker)
{
	EACH (c, s) {
		if (owner_of(s, c) != p)
			continue;
		bool has_counted = home_is_mine(c, revoker);

		for (size_t k = 0; k < s->home->folders_count; k++) {
			if (!home_role(c, k, stolen))
				continue;
			/* It may have known the revoker only through the stolen computer. */
			if (!home_is_mine(c, revoker) && home_role(c, k, revoker) != ROLE_ADMIN)
				continue;
			check(s, home_effect(c, k, stolen) == REVOCATION_COUNTS,
			      "C4: the stolen computer counts in folder", c, k);
			has_counted |= is_private_of(s, k, p);
		}
		check(s, !has_counted || !home_is_mine(c, stolen), "C4: the user still owns", c,
		      home_number(stolen));
	}
}

static void step_theft(struct story *s, enum person p)
{
	if (s->home->devices_count + 2 > HOME_DEVICES_MAX || !can_lose_one(s, p))
		return;
	struct computer *stolen = pick(s, p, NULL);

	let_some_sleep(s);
	struct computer *kept = pick(s, p, stolen);
	const bool is_misused = chance(s, 2);

	TELL(s, "%zu is stolen, and %zu is used", home_number(stolen), home_number(kept));
	s->owner[home_number(stolen)] = THIEF;
	stolen->is_awake = is_misused;
	if (is_misused)
		misuse(s, p, stolen, kept);
	stolen->is_awake = false;
	if (is_misused)
		recover(s, p, p, kept);
	if (home_role(kept, p, stolen) ||
	    roster_find(kept->replicas[p].roster, &stolen->key.pub)->left)
		home_remove(kept, p, stolen, MEMBER_REMOVE);
	wake_all(s);
	if (stolen->replicas[p].roster)
		check_stolen(s, p, stolen, kept);
	for (size_t k = 0; k < s->home->folders_count; k++)
		if (home_role(kept, k, kept) == ROLE_ADMIN && home_role(kept, k, stolen))
			home_remove(kept, k, stolen, MEMBER_REMOVE);
	introduce_by_hand(s, p);
}

/* The user gives a computer away, says so on another one, and retires it only later. */
static void step_give_away(struct story *s, enum person p)
{
	if (!can_lose_one(s, p))
		return;
	struct computer *given = pick(s, p, NULL), *other = pick(s, p, given);

	TELL(s, "%zu says no to %zu", home_number(other), home_number(given));
	home_answer(other, given, ROLE_NONE, MINE_TYPED);
	home_settle(s->home);
	s->owner[home_number(given)] = NOBODY;
	check(s, !home_is_mine(given, other), "C1: the next user owns", given, home_number(other));
	EACH (c, s) /* R2 needs the two to know each other without the given computer. */
		if (owner_of(s, c) == p && home_is_mine(c, other) && home_is_mine(other, c))
			check(s, !home_is_mine(c, given), "C1: the user still owns", c,
			      home_number(given));
	for (size_t k = 0; k < s->home->folders_count; k++) {
		if (!given->replicas[k].roster)
			continue;
		appoint_successor(given, k, other);
		home_leave(given, k);
	}
	introduce_by_hand(s, p);
}

/* A person sits at the NAS, and pairs a new computer there. */
static void step_pair_at_nas(struct story *s, enum person p)
{
	if (!has_room(s) || !s->uses_nas[p] || s->nas->is_old || !s->nas->keeps_offers)
		return;
	wake_all(s);
	struct computer *sibling = pick(s, p, NULL), *joiner = add_computer(s, p);

	pair_own(s, s->nas, p, joiner);
	EACH (c, s)
		check(s, owner_of(s, c) != (enum person) !p || !home_is_mine(joiner, c),
		      "C1: the user owns", joiner, home_number(c));
	for (size_t k = 0; k < s->home->folders_count; k++)
		if (is_private_of(s, k, p) && !home_role(sibling, k, joiner))
			home_admit(sibling, k, joiner, ROLE_ADMIN);
	introduce_by_hand(s, p);
}

static void step_sleep(struct story *s, enum person p)
{
	(void)p;
	let_some_sleep(s);
}

/* ---- the checks ---- */

static void check_pair(struct story *s, struct computer *on, const struct computer *other)
{
	const enum person p = owner_of(s, on), theirs = owner_of(s, other);

	if (theirs != p && theirs != BOTH) {
		check(s, !home_is_mine(on, other), "C1: the user owns", on, home_number(other));
		return;
	}
	if (other == s->nas && !s->uses_nas[p])
		return;
	check(s, home_is_mine(on, other), "C5: the user does not own", on, home_number(other));
}

static void check_folder(struct story *s, size_t folder)
{
	const enum person p = s->folder_owner[folder];

	EACH (on, s) {
		if (owner_of(s, on) > BOTH || !home_role(on, folder, on))
			continue;
		const struct paper_folder facts = home_paper_folder(on, folder);

		check(s, facts.has_owner_key == (s->paper[p] != NULL), "C2: no paper owns folder",
		      on, folder);
		check(s, !s->paper[p] || device_equal(&facts.owner_key, &s->paper[p]->key.pub),
		      "C2: another paper owns folder", on, folder);
		EACH (member, s)
			check(s, owner_of(s, member) > BOTH || !home_effect(on, folder, member),
			      "C3: a private folder has a warning about", on, home_number(member));
	}
}

static void check_all(struct story *s)
{
	wake_all(s);
	EACH (on, s) {
		if (owner_of(s, on) >= PEOPLE)
			continue;
		EACH (other, s)
			check_pair(s, on, other);
		if (s->uses_nas[owner_of(s, on)])
			check(s, home_is_mine(s->nas, on), "C5: no folders are kept for", s->nas,
			      home_number(on));
	}
	for (size_t k = 0; k < s->home->folders_count; k++)
		if (s->is_private[k])
			check_folder(s, k);
}

/* After a fire, a new computer uses the paper at the one computer that is left. */
static void check_fire(struct story *s, enum person p)
{
	struct computer *left = s->uses_nas[p] ? s->nas : pick(s, p, NULL);

	for (size_t k = 0; s->paper[p] && k < s->home->folders_count; k++) {
		if (!is_private_of(s, k, p))
			continue;
		check(s, home_role(left, k, left), "C2: there is no copy of folder", left, k);
		home_recover(s->paper[p], k, left, 1U << home_number(left));
		EACH (c, s)
			check(s, c == left || c == s->paper[p] || !home_role(left, k, c),
			      "C2: the paper does not recover folder", left, k);
	}
}

/* ---- the story ---- */

/* The first folder of each person has that person's number.  The team has the next two. */
static void begin(struct story *s)
{
	for (enum person p = ALICE; p < PEOPLE; p++) {
		s->first[p] = add_computer(s, p);
		(void)create_private(s, s->first[p]);
	}
	s->nas = add_computer(s, BOTH);
	s->nas->is_old = chance(s, 4);
	s->nas->keeps_offers = chance(s, 2);
	s->boss = add_computer(s, BOSS);
	s->folder_owner[home_create(s->boss)] = BOSS;
	s->folder_owner[home_create(s->boss)] = BOSS;
	TELL(s, "the NAS is %s, and %s", s->nas->is_old ? "old" : "new",
	     s->nas->keeps_offers ? "keeps offers" : "asks");
}

static void run(uint64_t seed, bool is_told)
{
	static void (*const steps[])(struct story * s, enum person p) = {
		step_create, step_pair,         step_pair,      step_pair_nas,   step_print,
		step_share,  step_team,         step_replace,   step_hand_down,  step_theft,
		step_sleep,  step_stop_sharing, step_give_away, step_pair_at_nas};
	struct story s = {.home = home_new(seed), .is_told = is_told};

	rng_init_number(&s.rng, seed);
	begin(&s);
	for (int k = 0; k < STEPS; k++) {
		const enum person p = (enum person)rng_below(&s.rng, PEOPLE);

		steps[rng_below(&s.rng, ARRAY_LEN(steps))](&s, p);
		if (chance(&s, 3))
			check_all(&s);
	}
	check_all(&s);
	for (enum person p = ALICE; p < PEOPLE; p++)
		check_fire(&s, p);
	home_free(s.home);
}

int main(int argc, char **argv)
{
	const uint64_t seeds = getenv("PEERFS_FULL") ? SEEDS_FULL : SEEDS;

	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	seal_use_fake(true);
	if (argc > 1) {
		run(strtoull(argv[1], NULL, 10), true);
		return 0;
	}
	for (uint64_t seed = 1; seed <= seeds; seed++)
		run(seed, false);
	printf("%" PRIu64 " households\n", seeds);
	return 0;
}
