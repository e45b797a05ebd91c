/* SPDX-License-Identifier: MIT */
/*
 * plan.h - what "create" and "join" are going to do
 *
 * plan_propose() works out a plan from the options, the disks and this device's folders.
 * plan_form.c shows it and applies the user's changes, and plan_run.c carries it out.  Without a
 * terminal or a page, the plan has only what the options say.  Errors are reported.
 *
 * Only one step comes before the plan, after a question of its own: a folder that is merged becomes
 * a plain directory, because the plan depends on its name being free and on its files.
 *
 * I1  Files that are in a directory already go into a joined folder only after an explicit yes.
 * I2  In a list, mounting a folder, or noting that it stays unmounted, is its last step.  A later
 *     run finishes the folders that lack it, and leaves the user's choices for the others alone.
 * I3  A removal ends a full copy, so a device that returns chooses again.  Its mount stays.
 * I4  Enter alone does not turn on the DHT, open the router, remove originals, or make the inviter
 *     an admin of later folders.
 * I5  Another person does not choose where their folder is proposed (folder_place.h).
 * I6  A plan that is shown fits the disk.  A full copy that it proposes is measured again after
 *     joining, because only members know the folder's present size.
 * I7  A name or a place gets a number only together with its reason.
 */
#ifndef PEERFS_PLAN_H
#define PEERFS_PLAN_H

#include "cli/members/own_question.h"
#include "cli/members/plan/adopt_start.h"
#include "cli/members/plan/join_request.h"
#include "cli/members/plan/paper_plan.h"
#include "cli/members/store_place.h"

#define PLAN_COMPUTERS_MAX 32

enum plan_kind {
	PLAN_CREATE,
	PLAN_JOIN, /* one folder: the options name its directory and its store */
	PLAN_JOIN_LIST, /* the options name the parents of those */
};

/* The state of a step that the user must confirm explicitly (I1, I4). */
enum plan_consent { PLAN_OFF, PLAN_PROPOSED, PLAN_ON };

/* Why a directory has a number (I7): what is true of the one without it. */
enum plan_obstacle {
	PLAN_NO_OBSTACLE,
	PLAN_IS_FOLDER,
	PLAN_HAS_FILES,
	PLAN_IS_RESERVED, /* I5 */
	PLAN_IS_UNUSABLE,
};

struct plan_folder {
	struct invitation invitation; /* zero for PLAN_CREATE */
	const json_t *known; /* the folder's status at the start, or NULL */
	const char *name; /* on this device; the daemon refuses it if it is invalid */
	char own_name[CONF_FOLDER_NAME_MAX + 1]; /* for a name that this command has chosen */
	const char *taken_name; /* another folder has it, so name got a number; or NULL */
	bool is_member, is_skipped;
	bool is_finished; /* an earlier command has mounted it, or left it unmounted */

	char wanted_dir[PATHS_MAX]; /* typed or proposed; "": no mount */
	bool is_dir_proposed;
	enum plan_obstacle obstacle; /* of wanted_dir */
	char merged[CONF_FOLDER_NAME_MAX + 1]; /* the folder of lone_folder.h, or "" */
	const char *place; /* the name of its directory on the inviting device, or "" */
	struct adopt_start adoption; /* of the files in wanted_dir */
	enum plan_consent adopts;
	enum plan_consent moves; /* the originals, because their space is needed */
	bool moves_for_copy; /* only the full copy needs it, so the user may refuse */
	bool is_move_refused;
	char dir[PATHS_MAX]; /* wanted_dir, or a place beside it if its files are not adopted */
	bool is_prepared, made_dir; /* by point_prepare() */
	enum exits dir_error; /* the folder is joined without a mount, to save the code */

	struct store_place store;
	struct disk disk; /* of the store */
	uint64_t pending_bytes; /* that the folders kept there still need */
	uint64_t size;
	bool has_size;
	/* If the plan asks, SETUP_UNDECIDED is decided when the size and the keepers are known. */
	enum setup_choice choice;
	bool is_choice_final; /* by an option, the user, or the folder's state */

	bool has_returned, is_ready; /* these and exit are for plan_run() */
	enum exits exit;
};

struct plan {
	enum plan_kind kind;
	const struct invite_join *given;
	struct paths paths;
	json_t *status; /* at the start; NULL if no daemon runs */
	bool asks; /* somebody can answer */
	bool is_typed; /* and it is no script, which must meet no new question */
	bool takes_defaults; /* see struct folder_filler */
	char parent[PATHS_MAX]; /* of proposed directories, without a final slash */
	char data_disk[PATHS_MAX]; /* the mount point of a disk for the stores, or "" */
	struct plan_folder folders[OFFERS_MAX], *end;

	bool can_autostart, autostart;
	bool can_linger, lingers; /* run without a login */
	bool can_use_dht, can_open_port;
	bool works_away; /* the user has turned on those of the two that the plan offers */
	bool is_away_chosen; /* the user has confirmed a plan, and with it that line */
	struct paper_plan paper;

	json_t *computers; /* to which a new folder can be offered, as in offering.h */
	bool is_offered[PLAN_COMPUTERS_MAX];
	enum own_verdict inviter; /* whose computer it is; OWN_ASK: the plan has that question */
	bool can_trust_inviter; /* the user is or was asked about that */
	enum plan_consent trusts_inviter;
	bool can_keep_new, keeps_new; /* the later folders of the user's computers */
	char new_folders_dir[PATHS_MAX]; /* for those, without a final slash */
};

/* Begin a plan.  given must outlive it.  Call plan_fini() also after an error. */
enum exits plan_init(struct plan *p, enum plan_kind kind, const struct invite_join *given);

/* Remove a directory that was made in vain, and erase the plan. */
void plan_fini(struct plan *p);

/* Check the directory that was given for a single folder, before a code is used up.  invitation is
 * NULL if there is none yet. */
enum exits plan_check_dir(struct plan *p, const struct invitation *invitation);

/* Work out the plan.  offers are the folders to join, or NULL for PLAN_CREATE. */
enum exits plan_propose(struct plan *p, const struct offers *offers);

/* Return the directory in which a typed command proposes its folders. */
const char *plan_home(void);

/* Return that directory for a recovery.  An empty working directory was made for it, and wins. */
const char *plan_recovery_home(void);

/* Say whether the inviter is the user's own computer, and propose the directories again. */
enum exits plan_set_trust(struct plan *p, bool is_own);

/* Change a folder's name or its wanted directory.  After an error, the plan is as before. */
enum exits plan_set_name(struct plan *p, struct plan_folder *f, const char *name);
enum exits plan_set_dir(struct plan *p, struct plan_folder *f, const char *typed);

/* Work out again what depends on the user's choices. */
enum exits plan_update(struct plan *p);

/* Return true if the full copy of a joined folder depends on its present size (I6). */
bool plan_must_measure(const struct plan *p, const struct plan_folder *f);

/* Make that choice from an answer to "survey". */
void plan_decide_copy(const struct plan *p, struct plan_folder *f, const json_t *survey);

/* Return the space that a full copy needs, and what the other full copies on its disk need. */
uint64_t plan_copy_bytes(const struct plan_folder *f);
uint64_t plan_other_bytes(const struct plan *p, const struct plan_folder *f);

/* Return true if a new folder gets the user's paper and computers without an option. */
bool plan_has_defaults(const struct plan *p);

/* Return true if this device had been removed from the folder when the command began. */
bool plan_is_returning(const struct plan_folder *f);

/* Return true if the plan may make this device a keeper, on which other devices rely. */
bool plan_makes_keeper(const struct plan *p);

/* Return true if the plan has the line about running without a login. */
bool plan_offers_lingering(const struct plan *p);

/* Return true if the line "Away from home" includes the router's port. */
bool plan_offers_port(const struct plan *p);

/* Return true if the new folder is offered to a computer, or to one in this role if it is given. */
bool plan_offers(const struct plan *p, const char *role);

/* Find where a folder is mounted now.  Returns false if it is not. */
bool plan_find_mount(const char *name, char ret[PATHS_MAX]);

#endif
