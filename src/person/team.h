/* SPDX-License-Identifier: MIT */
/*
 * team.h - a folder that is created like another, its model, and handed over to that team
 *
 * README.md has the rules, R22 to R27.  All progress is in the two rosters, so a step that was
 * interrupted is found again.  A guest's folder follows the revocations in its original in the same
 * way (R29 to R31).
 */
#ifndef PEERFS_TEAM_H
#define PEERFS_TEAM_H

#include "person/mine.h"

struct team {
	const struct membership *folder, *model;
	enum people_stage stage;
	bool is_by_admin; /* The creator was an admin of the model, so nobody takes over. */
};

/* Find the model of a folder (R22).  Returns false if this computer knows of none. */
bool team_find(const struct mine_facts *facts, const struct membership *folder, struct team *ret);

/* Return the model of an offered folder, or NULL unless the sender speaks for that team (R25). */
const struct membership *team_model_of_offer(const struct mine_facts *facts,
					     const struct folder_id *offered,
					     const struct device_id *sender);

/* Return the original of a guest's folder, or NULL unless this computer is a member of it. */
const struct membership *team_original_of(const struct mine_facts *facts,
					  const struct membership *folder);

/* Return true if a removal is a revocation in the original of a guest's folder, and must keep its
 * subject out of that folder too (R30). */
bool team_bars_from_guests(const struct mine_facts *facts, const struct membership *folder,
			   const struct membership_removal *removal);

/* Get the value that is recorded in the original when all of a guest's work has crossed (R31). */
struct hash team_guest_end(const struct folder_id *folder);

/* Return true if the founder of a guest's folder has recorded that. */
bool team_is_guest_drained(const struct mine_facts *facts, const struct membership *folder);

/* Return true if a device is a former member of a folder's model (R23), or was revoked in the
 * original of a guest's folder since that was founded (R30). */
bool team_has_left(const struct mine_facts *facts, const struct membership *folder,
		   const struct device_id *device);

/* Return true if a device may take the folder over, and finish the hand-over. */
bool team_is_successor(const struct team *team, const struct device_id *device);

/* Return true if the admins of a folder must repeat a removal that was made in its model (R26)
 * or its original (R30). */
bool team_must_follow(const struct mine *m, const struct membership *folder,
		      const struct membership_removal *removal);

/* Get the value that is recorded in a model when a revoked device is out of a folder (R27). */
struct hash team_receipt(const struct folder_id *folder, const struct membership_removal *removal);

/* Return true if a removal in a model is a revocation in force that lacks that receipt. */
bool team_lacks_receipt(const struct membership *model, const struct folder_id *folder,
			const struct membership_removal *removal);

/* Return true if a note announces a folder of which this computer is no member. */
bool team_is_unjoined(const struct mine_facts *facts, const struct people_team_note *note);

/* Return true if this computer leaves the creator an admin for now, although it has joined (R24).
 */
bool team_awaits_second_admin(const struct mine_facts *facts, const struct team *team);

/* Return true if an owner key came from the model, where another device than installer made it. */
bool team_has_passed_key(const struct team *team, const struct device_id *key,
			 const struct device_id *installer);

enum team_place {
	TEAM_INCLUDED,
	TEAM_NO_COMPUTER, /* a recovery key, a former member or this computer */
	TEAM_ENDED, /* Its last day has passed. */
	TEAM_REVOKED, /* in another folder */
};

/* Decide whether a member of the model is offered the folder (R23). */
enum team_place team_place_of(const struct mine *m, const struct membership_seat *seat,
			      int64_t now_ms);

enum team_owner {
	TEAM_OWNER_SETTLED, /* The folder has the team's key, or the team has none to give. */
	TEAM_OWNER_DUE,
	TEAM_OWNER_OTHER, /* The creator has made another key the owner. */
};

struct team_facts {
	enum people_stage stage;
	bool is_by_admin;
	bool has_successor;
	enum role creator_role, creator_model_role;
	enum team_owner owner;
};

enum team_step {
	TEAM_STEP_OFFER, /* The creator's command has not made the offers yet. */
	TEAM_STEP_AWAIT_ADMIN,
	TEAM_STEP_TAKE_OVER, /* A successor repeats the offers, which end with the creator's role.
			      */
	TEAM_STEP_SET_ROLE, /* of the creator */
	TEAM_STEP_REMOVE_CREATOR, /* She has left the model.  Only a user removes a member. */
	TEAM_STEP_REPLACE_OWNER, /* Only a user can do that. */
	TEAM_STEP_SET_OWNER,
	TEAM_STEP_FINISH,
	TEAM_STEP_NONE,
	TEAM_STEPS
};

/* Decide what comes next (R24). */
enum team_step team_next_step(struct team_facts facts);

/* Return the name of a step in JSON, and the step of a name.  An unknown one is TEAM_STEP_NONE. */
const char *team_step_name(enum team_step step);
enum team_step team_step_parse(const char *name);

#endif
