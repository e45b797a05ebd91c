// SPDX-License-Identifier: MIT
/*
 * test_households.c - a seeded simulation of households: see story.h
 *
 * Each seed is a story of random steps.  The first seeds also run story_scripts.c.
 * "test_households SEED" tells the stories of one seed.  PEERFS_FULL=1 runs more seeds.
 */
#include "fake_suite.h"
#include "story_scripts.h"
#include <inttypes.h>
#include <stdlib.h>

#define SEEDS_SCRIPTED 24
#define SEEDS 300
#define SEEDS_FULL 2000
#define STEPS 36
#define COMPUTERS_MAX 6 /* that the two people have at a time */

static size_t count_computers(const struct story *s, enum person p)
{
	size_t count = 0;

	EACH (c, s)
		count += story_owner_of(s, c) == p;
	return count;
}

/* Choose one of a person's computers other than except, and switch it on. */
static struct computer *pick(struct story *s, enum person p, const struct computer *except)
{
	struct computer *chosen = NULL;
	uint64_t seen = 0;

	EACH (c, s)
		if (story_owner_of(s, c) == p && c != except && story_chance(s, ++seen))
			chosen = c;
	assert(chosen);
	chosen->is_awake = true;
	home_settle(s->home);
	return chosen;
}

/* Let some of the people's computers miss what happens next. */
static void let_some_sleep(struct story *s)
{
	EACH (c, s)
		if (story_owner_of(s, c) <= BOTH && story_chance(s, 3))
			c->is_awake = false;
}

static bool has_room(const struct story *s)
{
	return s->home->devices_count + 2 <= HOME_DEVICES_MAX &&
	       count_computers(s, ALICE) + count_computers(s, BOB) < COMPUTERS_MAX;
}

/* ---- folders and computers ---- */

static void step_create(struct story *s, enum person p)
{
	if (s->home->folders_count < HOME_FOLDERS_MAX)
		(void)story_create_private(s, pick(s, p, NULL));
}

static bool has_inherited(struct computer *c)
{
	const struct mine_facts *facts = &home_decide(c)->facts;

	for (size_t k = 0; k < facts->answers_count; k++)
		if (facts->answers[k].origin == MINE_INHERITED)
			return true;
	return false;
}

/*
 * This is the known fault r1_a_later_computer_knows_what_a_yes_has_overruled of test_mine.c.
 * Return true if the joiner counts the revocation of a handed-down computer, although the user has
 * overruled that very record on the inviter.
 */
static bool has_missed_overruling(struct story *s, struct computer *inviter,
				  struct computer *joiner, const struct computer *c)
{
	const struct mine_facts *facts = &home_decide(joiner)->facts;

	if (!s->is_handed_down[home_number(c)] || !home_is_mine(inviter, c))
		return false;
	for (size_t k = 0; k < facts->endings_count; k++) {
		const struct mine_ending *e = &facts->endings[k];

		if (e->cause == MINE_REVOKED && device_equal(&e->device, &c->key.pub) &&
		    e->removal.is_in_force && mine_is_dismissed(inviter->mine, &e->removal.record))
			return true;
	}
	return false;
}

static void step_pair(struct story *s, enum person p)
{
	if (!has_room(s))
		return;
	story_wake_all(s);
	struct computer *inviter = pick(s, p, NULL);
	struct computer *joiner = story_add_computer(s, p);

	story_pair_own(s, inviter, p, joiner);
	EACH (c, s) {
		if (!has_missed_overruling(s, inviter, joiner, c))
			continue;
		TELL(s, "known fault: r1_a_later_computer_knows_what_a_yes_has_overruled");
		home_answer(joiner, c, ROLE_ADMIN, MINE_TYPED);
	}
	if (s->was_robbed[p] && has_inherited(inviter)) /* See "Limits" in src/person/README.md. */
		story_introduce_by_hand(s, p);
}

static void step_pair_nas(struct story *s, enum person p)
{
	if (s->uses_nas[p])
		return;
	story_wake_all(s);
	s->uses_nas[p] = true;
	story_pair_own(s, pick(s, p, NULL), p, s->nas);
	if (s->uses_nas[!p]) /* It no longer introduces the computers that it has paired. */
		story_answer_notes(s);
}

static void step_print(struct story *s, enum person p)
{
	if (!s->paper[p])
		story_print(s, s->first[p]);
}

/* ---- other people ---- */

/* Create a folder for all computers of both people.  Half of the time, the inviter is asked. */
static void step_share(struct story *s, enum person p)
{
	if (s->home->folders_count == HOME_FOLDERS_MAX)
		return;
	struct computer *founder = pick(s, p, NULL);
	const size_t folder = home_create(founder);
	const bool is_asked = story_chance(s, 2);

	TELL(s, "%zu shares folder %zu, %s", home_number(founder), folder,
	     is_asked ? "asked" : "unasked");
	s->folder_owner[folder] = p;
	if (home_trusts_paper(founder) && folder % 2)
		home_give_paper(founder, folder, &founder->paper.key);
	EACH (c, s) {
		if (c == founder || story_owner_of(s, c) > BOTH || (c == s->nas && !s->uses_nas[p]))
			continue;
		const bool is_partner = story_owner_of(s, c) == (enum person) !p;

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
		if (story_owner_of(s, c) != p || home_role(admin, folder, c) == ROLE_NONE)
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
	if (story_chance(s, 2)) {
		expel(s, s->boss, folder, p);
		return;
	}
	TELL(s, "person %d joins the team's folder %zu", p, folder);
	EACH (c, s)
		if (story_owner_of(s, c) == p && home_role(s->boss, folder, c) == ROLE_NONE)
			home_admit(s->boss, folder, c, ROLE_WRITER);
}

/* A guest comes and goes.  Each computer looks at its folders between the steps of the end. */
static void step_guest(struct story *s, enum person p)
{
	if (s->home->folders_count >= HOME_FOLDERS_MAX - 1 || !has_room(s))
		return;
	story_wake_all(s);
	struct computer *founder = pick(s, p, NULL), *guest = story_add_computer(s, BOSS);
	const size_t folder = home_create_for_guest(founder, p);

	TELL(s, "%zu has guest %zu in folder %zu", home_number(founder), home_number(guest),
	     folder);
	s->folder_owner[folder] = p;
	EACH (c, s)
		if (c != founder && story_is_used_by(s, c, p) && home_role(founder, p, c))
			home_admit(founder, folder, c, ROLE_ADMIN);
	home_admit(founder, folder, guest, ROLE_WRITER);
	story_check_safe(s);
	EACH (c, s) {
		if (c != founder && home_role(founder, folder, c))
			home_remove(founder, folder, c, MEMBER_RETIRE);
		home_settle(s->home);
	}
	EACH (c, s)
		home_drop(c, folder);
	s->owner[home_number(guest)] = NOBODY;
	story_check_all(s);
}

/* Nobody is asked about a colleague.  Then one computer says yes by mistake, and corrects that. */
static void step_colleague(struct story *s, enum person p)
{
	if (s->home->folders_count >= HOME_FOLDERS_MAX - 1 || !has_room(s))
		return;
	story_wake_all(s);
	struct computer *founder = pick(s, p, NULL), *colleague = story_add_computer(s, BOSS);
	const size_t folder = home_create(founder);

	TELL(s, "%zu has colleague %zu in folder %zu", home_number(founder), home_number(colleague),
	     folder);
	s->folder_owner[folder] = p;
	EACH (c, s)
		if (c != founder && story_owner_of(s, c) == p)
			home_admit(founder, folder, c, ROLE_ADMIN);
	home_admit(founder, folder, colleague, ROLE_READER);
	story_check_safe(s);
	if (founder->runs_0_11) /* It passes a wrong yes on as a confirmed one. */
		return;
	home_answer(founder, colleague, ROLE_READER, MINE_TYPED);
	home_settle(s->home);
	story_check_secrets(s);
	home_answer(founder, colleague, ROLE_NONE, MINE_TYPED);
	story_check_safe(s);
	EACH (on, s)
		story_check(s, !home_has_note(on, colleague), "C11: a yes is advised for", on,
			    home_number(colleague));
}

/* A computer keeps offers from now on, as after "join --keep". */
static void step_keep(struct story *s, enum person p)
{
	struct computer *c = pick(s, p, NULL);

	if (c->runs_0_11) /* It would stop introducing the others. */
		return;
	TELL(s, "%zu keeps offers", home_number(c));
	c->keeps_offers = c->is_stale = true;
}

static void step_upgrade(struct story *s, enum person)
{
	story_upgrade_all(s);
}

/* ---- losing a computer ---- */

static bool can_lose_one(struct story *s, enum person p)
{
	if (count_computers(s, p) < 2 || !s->paper[p])
		return false;
	story_wake_all(s);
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
		if (c == leaver || story_owner_of(s, c) >= THIEF || !home_role(leaver, folder, c))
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
		(void)retire(s, p, story_chance(s, 2));
}

static void step_hand_down(struct story *s, enum person p)
{
	const enum person heir = (enum person) !p;

	if (!can_lose_one(s, p))
		return;
	struct computer *c = retire(s, p, true);

	story_wake_all(s);
	s->owner[home_number(c)] = heir;
	s->is_handed_down[home_number(c)] = true;
	story_pair_own(s, pick(s, heir, c), heir, c);
	if (!s->is_disowned[home_number(c)])
		return;
	EACH (on, s) /* An old no or revocation stays until the user says yes. */
		if (on != c && story_is_used_by(s, on, heir))
			home_answer(on, c, ROLE_ADMIN, MINE_TYPED);
	story_introduce_by_hand(s, heir);
}

/* The thief names an accomplice, and may revoke one of the owner's computers. */
static void misuse(struct story *s, enum person p, struct computer *stolen, struct computer *victim)
{
	struct computer *accomplice = story_add_computer(s, THIEF);

	TELL(s, "the thief pairs %zu", home_number(accomplice));
	home_pair(stolen, p, accomplice);
	if (story_chance(s, 2)) {
		TELL(s, "the thief revokes %zu", home_number(victim));
		home_remove(stolen, p, victim, MEMBER_REMOVE);
	}
	home_settle(s->home);
	if (story_chance(s, 3)) {
		TELL(s, "the thief leaves the folders");
		for (size_t k = 0; k < s->home->folders_count; k++)
			if (story_is_private_of(s, k, p))
				home_leave(stolen, k);
		home_settle(s->home);
	}
	accomplice->is_awake = false;
}

static void recover(struct story *s, enum person p, size_t folder, struct computer *at)
{
	uint32_t kept = 0;

	EACH (c, s)
		if (story_owner_of(s, c) == p || (c == s->nas && home_role(at, folder, c)))
			kept |= 1U << home_number(c);
	home_recover(s->paper[p], folder, at, kept);
}

static void introduce_after_theft(struct story *s, enum person p, const struct computer *stolen)
{
	s->was_robbed[p] = true;
	story_introduce_by_hand(s, p);
	/* R7 also ends the answers that it has left to the NAS for its former user. */
	if (s->is_handed_down[home_number(stolen)])
		story_introduce_by_hand(s, (enum person) !p);
}

static void step_theft(struct story *s, enum person p)
{
	if (s->home->devices_count + 2 > HOME_DEVICES_MAX || !can_lose_one(s, p))
		return;
	struct computer *stolen = pick(s, p, NULL);

	let_some_sleep(s);
	struct computer *kept = pick(s, p, stolen);
	const bool is_misused = story_chance(s, 2);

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
	story_wake_all(s);
	if (stolen->replicas[p].roster)
		story_check_stolen(s, p, stolen);
	for (size_t k = 0; k < s->home->folders_count; k++)
		if (home_role(kept, k, kept) == ROLE_ADMIN && home_role(kept, k, stolen))
			home_remove(kept, k, stolen, MEMBER_REMOVE);
	introduce_after_theft(s, p, stolen);
}

/* The thief prints a paper before the user has one. */
static void step_early_theft(struct story *s, enum person p)
{
	if (s->paper[p] || count_computers(s, p) < 2 ||
	    s->home->devices_count + 3 > HOME_DEVICES_MAX)
		return;
	story_wake_all(s);
	struct computer *kept = s->first[p], *stolen = pick(s, p, kept);

	TELL(s, "%zu is stolen", home_number(stolen));
	s->owner[home_number(stolen)] = THIEF;
	(void)story_print_foreign(s, stolen);
	for (size_t k = 0; k < s->home->folders_count; k++)
		if (home_role(kept, k, kept) == ROLE_ADMIN && home_role(kept, k, stolen))
			home_remove(kept, k, stolen, MEMBER_REMOVE);
	story_check_stolen(s, p, stolen);
	introduce_after_theft(s, p, stolen);
	if (story_chance(s, 2))
		step_pair(s, p);
	story_check_safe(s);
	story_print(s, kept);
	story_introduce_by_hand(s, p);
	for (size_t k = 0; k < s->home->folders_count; k++) {
		if (!story_is_private_of(s, k, p) || !home_role(s->nas, k, s->nas))
			continue;
		const struct paper_folder folder = home_paper_folder(s->nas, k);

		/* Only the senior admin can make the owner key. */
		if (folder.is_senior && !folder.has_owner_key)
			story_use_paper(s, s->nas, s->paper[p]);
	}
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
	story_check(s, !home_is_mine(given, other), "C1: the next user owns", given,
		    home_number(other));
	EACH (c, s) /* R2 needs the two to know each other without the given computer. */
		if (story_owner_of(s, c) == p && home_is_mine(c, other) && home_is_mine(other, c))
			story_check(s, !home_is_mine(c, given), "C1: the user still owns", c,
				    home_number(given));
	for (size_t k = 0; k < s->home->folders_count; k++) {
		if (!given->replicas[k].roster)
			continue;
		appoint_successor(given, k, other);
		home_leave(given, k);
	}
	story_introduce_by_hand(s, p);
}

/* A computer goes to a child.  It keeps the shared folders, and one of the two sides says no. */
static void step_give_to_child(struct story *s, enum person p)
{
	if (!can_lose_one(s, p))
		return;
	struct computer *given = pick(s, p, NULL), *other = pick(s, p, given);
	const bool is_from_given = device_equal(&other->paper.source, &given->key.pub);
	const bool must_trust = home_trusts_paper(other) && !is_from_given;
	const bool child_says_no = story_chance(s, 2);

	TELL(s, "%zu goes to a child, and %zu says no", home_number(given),
	     home_number(child_says_no ? given : other));
	home_answer(child_says_no ? given : other, child_says_no ? other : given, ROLE_NONE,
		    MINE_TYPED);
	home_settle(s->home);
	s->owner[home_number(given)] = NOBODY;
	for (int leaves_all = 0; leaves_all < 2; leaves_all++) {
		for (size_t k = 0; k < s->home->folders_count; k++) {
			if (!given->replicas[k].roster)
				continue;
			appoint_successor(given, k, other);
			if (leaves_all || s->is_private[k])
				home_leave(given, k);
		}
		home_settle(s->home);
		story_check(s, !home_trusts_paper(given),
			    "C6: the child's folders get the paper of", given, home_number(other));
		story_check(s, !must_trust || home_trusts_paper(other),
			    "C2: the paper is lost by giving away", other, home_number(given));
	}
	story_introduce_by_hand(s, p);
}

/* A person sits at the NAS, and pairs a new computer there. */
static void step_pair_at_nas(struct story *s, enum person p)
{
	if (!has_room(s) || !s->uses_nas[p] || s->nas->is_old || !s->nas->keeps_offers)
		return;
	story_wake_all(s);
	struct computer *sibling = pick(s, p, NULL), *joiner = story_add_computer(s, p);

	story_pair_own(s, s->nas, p, joiner);
	EACH (c, s)
		story_check(s, story_owner_of(s, c) != (enum person) !p || !home_is_mine(joiner, c),
			    "C1: the user owns", joiner, home_number(c));
	for (size_t k = 0; k < s->home->folders_count; k++)
		if (story_is_private_of(s, k, p) && !home_role(sibling, k, joiner))
			home_admit(sibling, k, joiner, ROLE_ADMIN);
	story_introduce_by_hand(s, p);
}

/* A person types the paper's words at the NAS, and accepts the defaults. */
static void step_type_paper_at_nas(struct story *s, enum person p)
{
	if (!s->paper[p] || !s->uses_nas[p] || s->nas->is_old)
		return;
	story_wake_all(s);
	TELL(s, "person %d types the paper at the NAS", p);
	story_use_paper(s, s->nas, s->paper[p]);
}

static void step_sleep(struct story *s, enum person p)
{
	(void)p;
	let_some_sleep(s);
}

/* ---- the story ---- */

/* Found a folder that a person's paper owns, with two of her computers and the boss as admins. */
static size_t found_firm(struct story *s, enum person p, struct computer *founder,
			 struct computer *other)
{
	const size_t folder = home_create(founder);

	s->folder_owner[folder] = BOSS;
	home_give_paper(founder, folder, &s->paper[p]->key.pub);
	home_admit(founder, folder, other, ROLE_ADMIN);
	home_admit(founder, folder, s->boss, ROLE_ADMIN);
	story_wake_all(s);
	return folder;
}

/* The firm hires somebody while the survivor is off.  She may have left the firm before that. */
static void check_outdated_accident(struct story *s, enum person p, struct computer *lost,
				    struct computer *survivor)
{
	const size_t firm = found_firm(s, p, lost, survivor);
	const uint64_t retired = rng_below(&s->rng, 3);
	struct computer *hire = story_add_computer(s, BOSS);

	TELL(s, "%zu breaks, and %" PRIu64 " computers have left", home_number(lost), retired);
	if (retired > 0)
		home_remove(s->boss, firm, lost, MEMBER_RETIRE);
	if (retired > 1)
		home_remove(s->boss, firm, survivor, MEMBER_RETIRE);
	home_settle(s->home);
	survivor->is_awake = lost->is_awake = false;
	s->owner[home_number(lost)] = NOBODY;
	home_admit(s->boss, firm, hire, ROLE_WRITER);
	/* While the broken computer is in the firm, she must keep it to spare the newcomer. */
	const uint32_t lists = home_restore(s->paper[p], survivor, retired ? lost : NULL);

	story_wake_all(s);
	story_check(s, home_role(s->boss, firm, hire), "C7: the firm has lost", s->boss,
		    home_number(hire));
	story_check(s, retired < 2 || !home_role(s->boss, firm, survivor),
		    "C7: the firm has got back", s->boss, home_number(survivor));
	story_check(s, lists >> p & 1 ? retired : !lists, "C7: the wrong lists are signed at",
		    survivor, lists);
}

/* The thief revokes the boss, and only the survivor misses that. */
static void check_outdated_theft(struct story *s, enum person p, struct computer *stolen,
				 struct computer *survivor)
{
	const size_t firm = found_firm(s, p, stolen, survivor);
	struct computer *accomplice = story_add_computer(s, THIEF);
	const uint64_t seen = rng_below(&s->rng, 3);

	TELL(s, "%zu is stolen, and %zu sees move %" PRIu64, home_number(stolen),
	     home_number(survivor), seen);
	accomplice->is_awake = false;
	s->owner[home_number(stolen)] = THIEF;
	if (seen == 1)
		home_remove(stolen, firm, survivor, MEMBER_REMOVE);
	home_settle(s->home);
	survivor->is_awake = false;
	if (seen == 2) /* She has revoked it there already. */
		home_remove(survivor, firm, stolen, MEMBER_REMOVE);
	home_admit(stolen, firm, accomplice, ROLE_ADMIN);
	home_remove(stolen, firm, s->boss, MEMBER_REMOVE);
	home_settle(s->home);
	(void)home_restore(s->paper[p], survivor, stolen);
	story_wake_all(s);
	story_check(s, home_role(survivor, firm, s->boss) && home_role(survivor, firm, survivor),
		    "C8: the thief's removals count in folder", survivor, firm);
	for (size_t k = 0; k < s->home->folders_count; k++)
		if (k == firm || story_is_private_of(s, k, p))
			story_check(s,
				    !home_role(survivor, k, stolen) &&
					    !home_role(survivor, k, accomplice),
				    "C8: the thief stays in folder", survivor, k);
}

static void check_outdated_survivor(struct story *s, enum person p)
{
	if (s->home->folders_count == HOME_FOLDERS_MAX ||
	    s->home->devices_count == HOME_DEVICES_MAX)
		return;
	if (!can_lose_one(s, p))
		return;
	struct computer *lost = pick(s, p, NULL), *survivor = pick(s, p, lost);

	if (story_chance(s, 2))
		check_outdated_accident(s, p, lost, survivor);
	else
		check_outdated_theft(s, p, lost, survivor);
}

/* After a fire, a new computer uses the paper at the one computer that is left. */
static void check_fire(struct story *s, enum person p)
{
	struct computer *left = s->uses_nas[p] ? s->nas : pick(s, p, NULL);

	for (size_t k = 0; s->paper[p] && k < s->home->folders_count; k++) {
		if (!story_is_private_of(s, k, p))
			continue;
		story_check(s, home_role(left, k, left), "C2: there is no copy of folder", left, k);
		home_recover(s->paper[p], k, left, 1U << home_number(left));
		EACH (c, s)
			story_check(s, c == left || c == s->paper[p] || !home_role(left, k, c),
				    "C2: the paper does not recover folder", left, k);
	}
}

static void run(uint64_t seed, bool is_told)
{
	static void (*const steps[])(struct story *s, enum person p) = {
		step_create,    step_pair,        step_pair,        step_pair_nas,
		step_print,     step_share,       step_team,        step_replace,
		step_hand_down, step_theft,       step_sleep,       step_stop_sharing,
		step_give_away, step_pair_at_nas, step_early_theft, step_type_paper_at_nas,
		step_guest,     step_colleague,   step_keep,        step_upgrade};
	struct story s;

	if (seed <= SEEDS_SCRIPTED)
		story_scripts_run(seed, is_told);
	story_begin(&s, seed, "random steps", is_told);
	for (int k = 0; k < STEPS; k++) {
		const enum person p = (enum person)rng_below(&s.rng, PEOPLE);

		steps[rng_below(&s.rng, ARRAY_LEN(steps))](&s, p);
		if (story_chance(&s, 3))
			story_check_all(&s);
	}
	story_upgrade_all(&s);
	story_check_all(&s);
	for (enum person p = ALICE; p < PEOPLE; p++)
		if (story_chance(&s, 2))
			step_give_to_child(&s, p);
	story_check_all(&s);
	check_outdated_survivor(&s, (enum person)rng_below(&s.rng, PEOPLE));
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
