/* SPDX-License-Identifier: MIT */
/*
 * story.h - two people, their shared NAS and a team, and what must hold for them
 *
 * The people accept every default.  The story knows whose each computer and folder is, and the
 * rules do not.  It checks:
 *
 * C1  No private folder reaches another person without a yes.
 * C2  A person's paper recovers each of their folders, and no other.
 * C3  A kept computer is never called revoked in a private folder.
 * C4  A stolen computer that has been revoked counts in no folder, on any computer of its user's.
 * C5  A person's computers know each other, and a pairing gives a new one all private folders.
 * C6  A new folder gets no paper by default except its user's.
 * C7  A recovery at an outdated survivor ejects nobody from a team in which it drops nobody.
 * C8  One no defeats a thief in every folder, whatever the survivor has missed.
 * C9  A new .env reaches no other person, even after a wrong yes on one computer.  It is shared in
 * a private folder once the user has done what "status" advises. C10 A sealed copy opens only on
 * its writer's person's computers, and on all that the person has. C11 A computer that stops being
 * the user's has a note, unless she has said no or revoked it. C12 A computer serves several people
 * only after a no, or until "status" has been answered.
 *
 * The first folder of each person has that person's number.  The team has the next two.
 */
#ifndef TESTS_STORY_H
#define TESTS_STORY_H

#include "base/rng.h"
#include "home.h"
#include <stdio.h>

enum person { ALICE, BOB, PEOPLE, BOTH = PEOPLE, BOSS, THIEF, NOBODY };

struct story {
	struct home *home;
	struct rng rng;
	const char *name;
	bool is_told;
	enum person owner[HOME_DEVICES_MAX];
	enum person folder_owner[HOME_FOLDERS_MAX];
	bool is_disowned[HOME_DEVICES_MAX]; /* the other person has said no to it, or revoked it */
	bool is_handed_down[HOME_DEVICES_MAX];
	bool was_mine[HOME_DEVICES_MAX][HOME_DEVICES_MAX]; /* at the last check */
	bool is_private[HOME_FOLDERS_MAX];
	struct computer *first[PEOPLE], *paper[PEOPLE], *nas, *boss;
	bool uses_nas[PEOPLE], was_robbed[PEOPLE];
};

#define EACH(c, s)                                                                                 \
	for (struct computer * (c) = (s)->home->devices;                                           \
	     (c) < (s)->home->devices + (s)->home->devices_count; (c)++)
#define TELL(s, ...) ((s)->is_told ? (void)printf(__VA_ARGS__), (void)puts("") : (void)0)

/* Start with a computer and a folder for each person, the NAS, and the team. The caller frees
 * s->home. */
void story_begin(struct story *s, uint64_t seed, const char *name, bool is_told);

bool story_chance(struct story *s, uint64_t one_in);
enum person story_owner_of(const struct story *s, const struct computer *c);
bool story_is_private_of(const struct story *s, size_t folder, enum person p);
bool story_is_used_by(const struct story *s, const struct computer *c, enum person p);

/* Switch on all computers except the stolen and retired ones, and let them meet. */
void story_wake_all(struct story *s);
struct computer *story_add_computer(struct story *s, enum person p);

/* Create a folder with the default paper, offer it to the own computers, and return its number. */
size_t story_create_private(struct story *s, struct computer *c);

/* Pair a computer through the person's first folder, and take the proposal for the others. */
void story_pair_own(struct story *s, struct computer *inviter, enum person p,
		    struct computer *joiner);

/* Do what peerfs advises where two of a person's computers do not know each other. */
void story_introduce_by_hand(struct story *s, enum person p);

/* Say yes wherever "status" has a note about a computer that the user still has. */
void story_answer_notes(struct story *s);

/* Upgrade every computer that runs release 0.11.0. */
void story_upgrade_all(struct story *s);

/* Make a paper the one of a computer, and give it the folders for which it needs no yes. */
void story_use_paper(struct story *s, struct computer *c, const struct computer *paper);

/* Let a thief, or a computer's next user, print a paper there.  It gets no folder yet. */
struct computer *story_print_foreign(struct story *s, struct computer *c);

/* Print the first paper of a computer's user. */
void story_print(struct story *s, struct computer *c);

/* Abort with a message unless a condition holds. */
void story_check(const struct story *s, bool holds, const char *what, const struct computer *on,
		 size_t about);

/* Check that no .env and no sealed copy reaches another person (C9, C10). */
void story_check_secrets(struct story *s);

/* Check that, and C1, C3, C6 and C11, which need no help from the user. */
void story_check_safe(struct story *s);

/* Answer what "status" asks, and check the rest as well. */
void story_check_all(struct story *s);

/* Check C4 on all of a person's computers. */
void story_check_stolen(struct story *s, enum person p, const struct computer *stolen);
void story_check_stolen_on(struct story *s, struct computer *on, const struct computer *stolen);

/* Check C3 for one folder, even if it is not private. */
void story_check_no_warning(struct story *s, struct computer *on, size_t folder);

#endif
