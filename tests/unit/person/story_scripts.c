// SPDX-License-Identifier: MIT
/*
 * story_scripts.c - households that random steps rarely or never produce
 *
 * A script says what the people do and whose each computer is.  The checks of story.h judge it.
 * "desk" is Alice's first computer.
 */
#include "story_scripts.h"

#define DAY_MS (24 * 3600 * 1000)

enum { DOCS = ALICE, BOBS_DOCS = BOB, TEAM, OTHER_TEAM };

/* ---- actions ---- */

static struct computer *pair(struct story *s, struct computer *inviter)
{
	const enum person p = story_owner_of(s, inviter);
	struct computer *joiner = story_add_computer(s, p);

	story_pair_own(s, inviter, p, joiner);
	return joiner;
}

static void pair_nas(struct story *s, struct computer *inviter)
{
	const enum person p = story_owner_of(s, inviter);

	s->uses_nas[p] = true;
	story_pair_own(s, inviter, p, s->nas);
}

/* Create a folder that is not private, with one other member. */
static size_t share(struct story *s, struct computer *founder, struct computer *member,
		    enum role role)
{
	const size_t folder = home_create(founder);

	s->folder_owner[folder] = story_owner_of(s, founder);
	home_admit(founder, folder, member, role);
	return folder;
}

static void hand_over(struct story *s, struct computer *c, enum person to)
{
	home_settle(s->home);
	TELL(s, "%zu goes to person %d", home_number(c), to);
	s->owner[home_number(c)] = to;
}

static void steal(struct story *s, struct computer *c)
{
	hand_over(s, c, THIEF);
	c->is_awake = false;
}

static void revoke_from(struct story *s, struct computer *by, size_t folder,
			const struct computer *c)
{
	TELL(s, "%zu revokes %zu from folder %zu", home_number(by), home_number(c), folder);
	home_remove(by, folder, c, MEMBER_REMOVE);
	home_settle(s->home);
}

static void say(struct story *s, struct computer *on, const struct computer *about, enum role role)
{
	TELL(s, "%zu says %s to %zu", home_number(on), role ? "yes" : "no", home_number(about));
	home_answer(on, about, role, MINE_TYPED);
	home_settle(s->home);
}

static void approve_revocation(struct computer *admin, size_t folder, size_t revoked_in,
			       const struct computer *c)
{
	const struct hash record =
		membership_next_removal(home_membership(admin, revoked_in), &c->key.pub, NULL)
			->record;

	home_approve(admin, folder, &record);
}

/* The thief adds a computer of his own to the first folder. */
static void pair_accomplice(struct story *s, struct computer *stolen)
{
	stolen->is_awake = true;
	home_pair(stolen, DOCS, story_add_computer(s, THIEF));
	home_settle(s->home);
}

/* ---- thefts ---- */

/* The laptops know each other only through the desktop, or have never heard of each other. */
static void the_desktop_of_two_laptops_is_stolen(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	if (story_chance(s, 2))
		story_print(s, desk);
	(void)story_create_private(s, desk);
	home_settle(s->home);
	lap->is_awake = story_chance(s, 2);
	struct computer *revoker = pair(s, desk);

	hand_over(s, desk, THIEF);
	if (story_chance(s, 2))
		say(s, desk, revoker, ROLE_NONE);
	desk->is_awake = false;
	revoke_from(s, revoker, DOCS, desk);
	story_check_stolen(s, ALICE, desk);
	story_check_safe(s);
}

static void the_thief_fights_back(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *tablet = pair(s, desk);
	const size_t pics = story_create_private(s, desk);

	steal(s, lap);
	if (story_chance(s, 2))
		s->home->now_ms -= DAY_MS; /* The revocation seems older than the yes. */
	revoke_from(s, desk, DOCS, lap);
	s->home->now_ms += 2 * DAY_MS;
	lap->is_awake = true;
	home_settle(s->home);
	approve_revocation(lap, pics, DOCS, lap);
	revoke_from(s, lap, pics, tablet);
	story_check_stolen(s, ALICE, lap);
	story_check_all(s);
}

static void the_thief_names_an_accomplice_and_leaves(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	steal(s, lap);
	pair_accomplice(s, lap);
	home_leave(lap, DOCS);
	home_settle(s->home);
	revoke_from(s, desk, DOCS, lap);
	story_check_all(s);
}

/* The retirement of long ago must not make the desktop inherit the thief's answers. */
static void a_friend_revokes_a_laptop_that_had_once_left(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *friend = s->first[BOB];

	home_leave(lap, DOCS);
	story_pair_own(s, desk, ALICE, lap);
	home_admit(desk, DOCS, friend, ROLE_ADMIN);
	steal(s, lap);
	pair_accomplice(s, lap);
	revoke_from(s, friend, DOCS, lap);
	story_check_all(s);
}

static void the_thief_retires_the_desktop(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *tablet = pair(s, desk);
	const size_t pics = story_create_private(s, desk);

	story_print(s, desk);
	hand_over(s, lap, THIEF);
	home_remove(lap, DOCS, desk, MEMBER_RETIRE);
	home_remove(lap, pics, desk, MEMBER_RETIRE);
	steal(s, lap);
	const uint32_t kept = 1U << home_number(desk) | 1U << home_number(tablet);

	home_recover(s->paper[ALICE], DOCS, tablet, kept);
	story_check_stolen(s, ALICE, lap);
	story_check(s, home_is_mine(desk, tablet), "C5: the user does not own", desk,
		    home_number(tablet));
	home_recover(s->paper[ALICE], pics, tablet, kept);
	story_check_all(s);
}

/* The desktop meets the stolen laptop in a team, before or after it has removed the folder. */
static void the_folder_of_a_revocation_is_removed(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	home_admit(s->boss, TEAM, lap, ROLE_WRITER);
	if (story_chance(s, 2))
		home_admit(s->boss, TEAM, desk, ROLE_WRITER);
	steal(s, lap);
	revoke_from(s, desk, DOCS, lap);
	if (story_chance(s, 2))
		say(s, desk, lap, ROLE_NONE);
	(void)story_create_private(s, desk);
	home_drop(desk, DOCS);
	home_settle(s->home);
	if (!home_role(s->boss, TEAM, desk))
		home_admit(s->boss, TEAM, desk, ROLE_WRITER);
	story_check_stolen(s, ALICE, lap);
}

static void a_desktop_keeps_offers(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *tablet = pair(s, desk);

	desk->keeps_offers = desk->is_stale = true;
	(void)share(s, lap, desk, ROLE_WRITER);
	steal(s, lap);
	revoke_from(s, tablet, DOCS, lap);
	story_check_stolen(s, ALICE, lap);
}

/* The NAS is a plain writer, and knows none of Alice's computers as its own. */
static void the_only_admin_of_a_folder_is_stolen(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);
	const size_t work = share(s, lap, s->nas, ROLE_WRITER);
	const size_t left = share(s, lap, s->nas, ROLE_WRITER);

	home_remove(lap, left, s->nas, MEMBER_RETIRE);
	if (story_chance(s, 2)) {
		story_print(s, desk);
		home_give_paper(lap, work, &s->paper[ALICE]->key.pub);
	}
	home_admit(desk, DOCS, s->nas, ROLE_WRITER);
	steal(s, lap);
	revoke_from(s, desk, DOCS, lap);
	story_check(s, home_effect(s->nas, work, lap) != REVOCATION_IGNORED,
		    "C4: nobody is warned about folder", s->nas, work);
	story_check(s, home_effect(s->nas, left, lap) == REVOCATION_IGNORED,
		    "C3: a former member is warned about folder", s->nas, left);
	story_check_all(s);
}

/* The paper is passed on from each computer to those that it has paired. */
static void the_thief_prints_the_first_paper(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *tablet = pair(s, desk);
	struct computer *stolen = story_chance(s, 2) ? lap : desk;

	if (story_chance(s, 2))
		(void)pair(s, tablet);
	if (story_chance(s, 2))
		(void)pair(s, pair(s, lap));
	hand_over(s, stolen, THIEF);
	const struct computer *paper = story_print_foreign(s, stolen);

	if (story_chance(s, 2))
		story_use_paper(s, stolen, paper);
	if (stolen == lap && story_chance(s, 2))
		home_leave(stolen, DOCS);
	steal(s, stolen);
	revoke_from(s, tablet, DOCS, stolen);
	story_check_safe(s);
	story_introduce_by_hand(s, ALICE);
	(void)pair(s, tablet);
	story_check_safe(s);
}

static void the_next_user_prints_the_first_paper(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	if (story_chance(s, 2))
		(void)pair(s, desk);
	hand_over(s, lap, NOBODY);
	(void)story_print_foreign(s, lap);
	say(s, desk, lap, ROLE_NONE);
	(void)pair(s, desk);
	story_check_safe(s);
	home_remove(desk, DOCS, lap, MEMBER_RETIRE);
	story_check_safe(s);
}

/* ---- computers that come and go ---- */

/* The laptops know each other only through the desktop. */
static void the_desktop_of_two_laptops_is_given_away(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *tablet = pair(s, desk);

	hand_over(s, desk, NOBODY);
	desk->is_awake = story_chance(s, 2);
	tablet->is_awake = story_chance(s, 2);
	say(s, lap, desk, ROLE_NONE);
	story_check_safe(s);
	desk->is_awake = true; /* It withdraws its introduction of the laptop. */
	home_settle(s->home);
	story_check_safe(s);
}

/* Whoever has the other computer says that the desktop is not theirs, which is true. */
static void another_person_disowns_the_desktop(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *other = story_add_computer(s, BOSS);

	home_admit(desk, DOCS, other, story_chance(s, 2) ? ROLE_ADMIN : ROLE_WRITER);
	home_answer(other, desk, ROLE_NONE, MINE_JOINED);
	story_check_all(s);
	home_set_role(desk, DOCS, other, ROLE_WRITER);
	say(s, other, desk, ROLE_NONE);
	story_check_all(s);

	other = pair(s, desk);
	hand_over(s, other, NOBODY);
	say(s, other, desk, ROLE_NONE);
	if (story_chance(s, 2))
		say(s, lap, other, ROLE_NONE);
	else
		revoke_from(s, desk, DOCS, other);
	story_check_all(s);
}

static void the_source_of_the_paper_is_handed_down(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	story_print(s, desk);
	home_leave(desk, DOCS);
	hand_over(s, desk, BOB);
	story_pair_own(s, s->first[BOB], BOB, desk);
	(void)share(s, lap, desk, ROLE_WRITER);
	say(s, lap, desk, ROLE_NONE);
	(void)story_create_private(s, lap);
	story_check_all(s);
}

static void a_laptop_leaves_one_folder(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	(void)share(s, lap, desk, ROLE_WRITER);
	home_leave(lap, story_create_private(s, desk));
	story_check_all(s);
}

static void a_retired_laptop_is_still_in_a_team(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	home_admit(s->boss, TEAM, desk, ROLE_WRITER);
	home_admit(s->boss, TEAM, lap, ROLE_WRITER);
	hand_over(s, lap, NOBODY);
	home_remove(desk, DOCS, lap, MEMBER_RETIRE);
	story_check_all(s);
}

static void a_laptop_is_handed_down_while_a_disk_is_missing(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);
	const size_t shared = share(s, desk, lap, ROLE_ADMIN);

	desk->lacks_folders = true;
	home_leave(lap, DOCS);
	home_leave(lap, shared);
	hand_over(s, lap, BOB);
	story_pair_own(s, s->first[BOB], BOB, lap);
	home_admit(desk, shared, lap, ROLE_WRITER);
	story_check_all(s);
}

static void computers_are_replaced_while_the_desktop_sleeps(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	desk->is_awake = false;
	struct computer *tablet = pair(s, lap);

	(void)pair(s, tablet);
	home_leave(tablet, DOCS);
	hand_over(s, tablet, NOBODY);
	story_check_all(s);
}

/* ---- other people ---- */

static void a_team_removes_one_of_its_admins(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *colleague = story_add_computer(s, BOSS);

	for (size_t team = TEAM; team <= OTHER_TEAM; team++) {
		home_admit(s->boss, team, colleague, ROLE_WRITER);
		home_admit(s->boss, team, desk, ROLE_ADMIN);
		home_admit(s->boss, team, lap, ROLE_ADMIN);
	}
	revoke_from(s, s->boss, TEAM, lap);
	story_check_all(s);
}

static void a_team_removes_a_guest_of_mine(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *guest = s->first[BOB];
	const size_t shared = share(s, desk, guest, ROLE_WRITER);

	home_admit(desk, shared, lap, ROLE_WRITER);
	home_admit(s->boss, TEAM, guest, ROLE_WRITER);
	home_admit(s->boss, TEAM, desk, ROLE_WRITER);
	home_admit(s->boss, TEAM, lap, ROLE_WRITER);
	revoke_from(s, s->boss, TEAM, guest);
	story_check_no_warning(s, lap, shared); /* It is no admin, and could do nothing. */
	approve_revocation(desk, shared, TEAM, guest);
	story_check_no_warning(s, desk, shared);
}

static void a_guest_calls_the_desktop_his_own_and_not_the_laptop(struct story *s,
								 struct computer *desk)
{
	struct computer *lap = pair(s, desk), *guest = story_add_computer(s, BOSS);

	home_admit(lap, DOCS, guest, ROLE_ADMIN);
	home_answer(guest, lap, ROLE_NONE, MINE_JOINED);
	say(s, guest, desk, ROLE_ADMIN);
	story_check_all(s);
}

/* Alice has paired the family's computer as a writer.  Bob pairs his own computer there. */
static void a_writer_names_another_computer(struct story *s, struct computer *desk)
{
	struct computer *family = story_add_computer(s, BOTH);

	home_admit(desk, DOCS, family, ROLE_WRITER);
	home_answer(desk, family, ROLE_WRITER, MINE_INVITED);
	home_answer(family, desk, ROLE_ADMIN, MINE_JOINED);
	home_admit(family, share(s, family, desk, ROLE_WRITER), s->first[BOB], ROLE_WRITER);
	home_answer(family, s->first[BOB], ROLE_WRITER, MINE_INVITED);
	story_check_safe(s);
}

static void an_invitation_calls_the_desktop_its_own(struct story *s, struct computer *desk)
{
	(void)pair(s, desk);
	home_pair(s->boss, TEAM, story_add_computer(s, BOSS));
	home_admit(s->boss, TEAM, desk, ROLE_WRITER);
	home_answer(s->boss, desk, ROLE_WRITER, MINE_INVITED);
	home_answer(desk, s->boss, ROLE_ADMIN, MINE_SERVED);
	story_check_all(s);
	home_leave(s->boss, TEAM);
	story_check_all(s);
}

/* ---- the NAS ---- */

static void the_nas_hears_of_a_theft(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *tablet = pair(s, desk);

	pair_nas(s, desk);
	pair_nas(s, s->first[BOB]);
	(void)share(s, lap, s->nas, ROLE_WRITER);
	steal(s, lap);
	desk->is_awake = story_chance(s, 2);
	revoke_from(s, tablet, DOCS, lap);
	story_check_stolen_on(s, s->nas, lap);
	story_check_all(s);
}

/* Release 0.6.0 reports the NAS to itself, which must not make the NAS one of Alice's only. */
static void bob_revokes_at_the_nas(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, s->first[BOB]);

	desk->is_old = true;
	pair_nas(s, desk);
	pair_nas(s, s->first[BOB]);
	(void)share(s, lap, s->nas, ROLE_WRITER);
	steal(s, lap);
	s->first[BOB]->is_awake = story_chance(s, 2);
	revoke_from(s, s->nas, BOBS_DOCS, lap);
	story_check_stolen_on(s, s->nas, lap);
	story_check_stolen(s, BOB, lap);
}

static void the_nas_has_inherited_a_no(struct story *s, struct computer *desk)
{
	struct computer *tablet = pair(s, s->first[BOB]);

	(void)pair(s, desk);
	pair_nas(s, desk);
	say(s, desk, tablet, ROLE_NONE);
	home_leave(desk, DOCS);
	hand_over(s, desk, NOBODY);
	pair_nas(s, s->first[BOB]);
	story_check_all(s);
}

static void the_nas_has_inherited_a_no_to_its_inviter(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk), *tablet = pair(s, desk);

	pair_nas(s, desk);
	say(s, s->nas, lap, ROLE_ADMIN);
	say(s, s->nas, tablet, ROLE_ADMIN);
	say(s, tablet, s->nas, ROLE_ADMIN);
	hand_over(s, desk, NOBODY);
	say(s, tablet, desk, ROLE_NONE);
	say(s, lap, desk, ROLE_NONE);
	home_leave(tablet, DOCS);
	hand_over(s, tablet, NOBODY);
	pair_nas(s, s->first[BOB]);
	(void)share(s, lap, s->first[BOB], ROLE_WRITER);
	story_check_safe(s);
}

static void a_paper_is_typed_at_the_nas(struct story *s, struct computer *desk)
{
	pair_nas(s, desk);
	pair_nas(s, s->first[BOB]);
	story_print(s, desk);
	story_use_paper(s, s->nas, s->paper[ALICE]);
	story_check_all(s);
	home_leave(desk, DOCS); /* Only Bob's computer is left. */
	hand_over(s, desk, NOBODY);
	story_check_safe(s);
}

static void one_desktop_pairs_the_nas_for_both(struct story *s, struct computer *desk)
{
	struct computer *lap = pair(s, desk);

	pair_nas(s, desk);
	home_leave(desk, DOCS);
	hand_over(s, desk, BOB);
	story_pair_own(s, s->first[BOB], BOB, desk);
	pair_nas(s, desk);
	home_admit(lap, share(s, lap, desk, ROLE_WRITER), s->first[BOB], ROLE_WRITER);
	story_check_safe(s);
}

#define SCRIPT(run) {#run, run}

void story_scripts_run(uint64_t seed, bool is_told)
{
	static const struct {
		const char *name;
		void (*run)(struct story *s, struct computer *desk);
	} scripts[] = {
		SCRIPT(the_desktop_of_two_laptops_is_stolen),
		SCRIPT(the_thief_fights_back),
		SCRIPT(the_thief_names_an_accomplice_and_leaves),
		SCRIPT(a_friend_revokes_a_laptop_that_had_once_left),
		SCRIPT(the_thief_retires_the_desktop),
		SCRIPT(the_folder_of_a_revocation_is_removed),
		SCRIPT(a_desktop_keeps_offers),
		SCRIPT(the_only_admin_of_a_folder_is_stolen),
		SCRIPT(the_thief_prints_the_first_paper),
		SCRIPT(the_next_user_prints_the_first_paper),
		SCRIPT(the_desktop_of_two_laptops_is_given_away),
		SCRIPT(another_person_disowns_the_desktop),
		SCRIPT(the_source_of_the_paper_is_handed_down),
		SCRIPT(a_laptop_leaves_one_folder),
		SCRIPT(a_retired_laptop_is_still_in_a_team),
		SCRIPT(a_laptop_is_handed_down_while_a_disk_is_missing),
		SCRIPT(computers_are_replaced_while_the_desktop_sleeps),
		SCRIPT(a_team_removes_one_of_its_admins),
		SCRIPT(a_team_removes_a_guest_of_mine),
		SCRIPT(a_guest_calls_the_desktop_his_own_and_not_the_laptop),
		SCRIPT(a_writer_names_another_computer),
		SCRIPT(an_invitation_calls_the_desktop_its_own),
		SCRIPT(the_nas_hears_of_a_theft),
		SCRIPT(bob_revokes_at_the_nas),
		SCRIPT(the_nas_has_inherited_a_no),
		SCRIPT(the_nas_has_inherited_a_no_to_its_inviter),
		SCRIPT(a_paper_is_typed_at_the_nas),
		SCRIPT(one_desktop_pairs_the_nas_for_both),
	};

	for (size_t k = 0; k < ARRAY_LEN(scripts); k++) {
		struct story s;

		story_begin(&s, seed, scripts[k].name, is_told);
		scripts[k].run(&s, s.first[ALICE]);
		home_free(s.home);
	}
}
