/* SPDX-License-Identifier: MIT */
/* plan_state.h - the contents of a plan.  plan.h has its design, and the invariants I1 to I7. */
#ifndef PEERFS_PLAN_STATE_H
#define PEERFS_PLAN_STATE_H

#include "cli/members/own_question.h"
#include "cli/members/plan/adopt_start.h"
#include "cli/members/plan/join_request.h"
#include "cli/members/plan/paper_plan.h"
#include "cli/members/store_place.h"
#include "cli/term/audience.h"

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
	char parent[PATHS_MAX]; /* of proposed directories, without a final slash */
	char data_disk[PATHS_MAX]; /* the mount point of a disk for the stores, or "" */
	struct plan_folder folders[OFFERS_MAX], *end;

	bool can_autostart, autostart;
	bool can_linger, lingers; /* run without a login */
	bool can_use_dht, can_open_port;
	bool works_away; /* the user has turned on those of the two that the plan offers */
	bool is_away_chosen; /* the user has confirmed a plan, and with it that line */
	struct paper_plan paper;

	json_t *team; /* with --like: see team_plan.h */
	json_t *computers; /* to which a new folder can be offered, as in offering.h */
	bool is_offered[PLAN_COMPUTERS_MAX];
	enum own_verdict inviter; /* whose computer it is; OWN_ASK: the plan has that question */
	bool can_trust_inviter; /* the user is or was asked about that */
	enum plan_consent trusts_inviter;
	bool can_keep_new, keeps_new; /* the later folders of the user's computers */
	char new_folders_dir[PATHS_MAX]; /* for those, without a final slash */
};

static inline bool plan_state_is_helper(const struct plan_folder *f)
{
	return f->invitation.role == ROLE_HELPER;
}

static inline enum audience plan_state_audience(const struct plan *p)
{
	if (p->is_typed)
		return audience_find();
	return p->asks ? AUDIENCE_SCRIPT_ON_TERMINAL : AUDIENCE_SCRIPT;
}

#endif
