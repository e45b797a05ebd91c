/* SPDX-License-Identifier: MIT */
/*
 * home.h - computers with real rosters, that follow src/person as the daemon does
 *
 * There are no files and no network.  Two computers that meet exchange roster records, answers and
 * their paper.  What a user does is left to the tests.
 */
#ifndef TESTS_HOME_H
#define TESTS_HOME_H

#include "person/coverage.h"
#include "person/paper.h"
#include "person/revocations.h"

#define HOME_DEVICES_MAX 32 /* computers that have ever existed, and papers */
#define HOME_FOLDERS_MAX 12

struct home_replica {
	struct kv *kv;
	struct roster *roster; /* NULL if the computer does not have the folder */
};

struct home_message {
	struct wr reports; /* of struct mine_report */
	bool has_paper;
	struct device_id paper;
};

struct computer { /* or a paper, which never meets anybody by itself */
	struct home *home;
	struct sign_pair key;
	bool is_awake, keeps_offers, lacks_folders;
	bool is_old; /* It reports every yes, and nothing else, as release 0.6.0 does. */
	bool runs_0_11; /* It guesses whom it serves, and tells no yes to its subject. */
	bool is_upgraded;
	enum mine_sharing sharing;
	struct home_replica replicas[HOME_FOLDERS_MAX];
	struct wr answers, endings, dismissed, known;
	struct home_message messages[HOME_DEVICES_MAX]; /* by sender */
	struct paper paper;
	/* The latest decision, and what it borrows. */
	bool is_stale;
	struct mine *mine;
	struct membership folders[HOME_FOLDERS_MAX];
	size_t folders_count;
	struct wr reports;
};

struct home {
	uint64_t seed, now_ms;
	struct computer devices[HOME_DEVICES_MAX];
	struct folder_id folders[HOME_FOLDERS_MAX];
	size_t devices_count, folders_count;
	/* This answers "Does it belong to the same person?"  Without it, nobody can be asked. */
	enum mine_sharing (*ask)(void *user, const struct computer *on);
	void *user;
};

struct home *home_new(uint64_t seed);
void home_free(struct home *h);
struct computer *home_add_computer(struct home *h);
struct computer *home_add_paper(struct home *h);
size_t home_number(const struct computer *c);

/* Return the computer that has a key, or NULL. */
struct computer *home_find(struct home *h, const struct device_id *device);

/* ---- what a computer believes; the results are valid until it changes ---- */

const struct mine *home_decide(struct computer *c);
bool home_is_mine(struct computer *on, const struct computer *other);

enum mine_whose home_whose(struct computer *on, const struct computer *other);

/* Return true if "status" says that a computer has stopped being the user's. */
bool home_has_note(struct computer *on, const struct computer *other);
bool home_keeps_env_personal(struct computer *on, size_t folder);

/* Returns NULL if the computer does not have the folder. */
const struct membership *home_membership(struct computer *c, size_t folder);
enum role home_role(const struct computer *on, size_t folder, const struct computer *member);

/* Return the strongest effect that a revocation elsewhere has on a member of a folder. */
enum revocations_effect home_effect(struct computer *on, size_t folder,
				    const struct computer *member);

struct paper_folder home_paper_folder(struct computer *c, size_t folder);
bool home_trusts_paper(struct computer *c);

/* ---- actions ---- */

/* Create a folder, and return its number. */
size_t home_create(struct computer *founder);

/* Create a guest's folder for an original, or a folder like a model. */
size_t home_create_for_guest(struct computer *founder, size_t original);
size_t home_create_like(struct computer *founder, size_t model);
void home_admit(struct computer *admin, size_t folder, struct computer *joiner, enum role role);
void home_answer(struct computer *on, const struct computer *about, enum role role,
		 enum mine_origin origin);

/* Run "own --shared", or replace release 0.11.0 by this one. */
void home_set_shared(struct computer *c, bool is_shared);
void home_upgrade(struct computer *c);

/* Admit an admin, and say yes on both sides. */
void home_pair(struct computer *inviter, size_t folder, struct computer *joiner);

/* Write a MEMBER_REMOVE or MEMBER_RETIRE. */
void home_remove(struct computer *by, size_t folder, const struct computer *subject,
		 enum member_kind kind);
void home_set_role(struct computer *admin, size_t folder, const struct computer *member,
		   enum role role);
void home_approve(struct computer *admin, size_t folder, const struct hash *record);

/* Retire from a folder, let the members that are awake hear that, and remove the folder. */
void home_leave(struct computer *c, size_t folder);

/* Remove a folder without telling anybody. */
void home_drop(struct computer *c, size_t folder);

/* Admit a paper.  It becomes the owner key if this is the senior admin. */
void home_give_paper(struct computer *admin, size_t folder, const struct device_id *paper);

/* Use a paper at a member, so that only it and the computers in kept remain, as admins. */
void home_recover(struct computer *paper, size_t folder, struct computer *at, uint32_t kept);

/* Use a paper at a survivor for all its folders, by the rules of person/recovery.h.  The user says
 * no only to dropped, which may be NULL.  Returns the set of folders that have got a list. */
uint32_t home_restore(struct computer *paper, struct computer *at, const struct computer *dropped);

/* Let the computers that are awake meet until nothing changes. */
void home_settle(struct home *h);

#endif
