// SPDX-License-Identifier: MIT
/* team.c - a folder that is created like another: R22 to R27 and R29 to R31 in README.md */
#include "person/team.h"
#include "base/hash.h"

static bool names(const struct people_team_note *note, const struct folder_id *folder)
{
	return memcmp(&note->folder, folder, sizeof(*folder)) == 0;
}

static enum people_stage stage_of(const struct team *team)
{
	enum people_stage stage = PEOPLE_STAGE_CREATED;

	for (size_t k = 0; k < team->folder->team_notes_count; k++) {
		const struct people_team_note *note = &team->folder->team_notes[k];
		const bool is_by_creator = device_equal(&note->author, &team->folder->founder);

		if (!note->is_by_admin || !names(note, &team->model->id))
			continue;
		/* She must not declare that the team has taken over from her. */
		if (note->stage > PEOPLE_STAGE_OFFERED && is_by_creator && !team->is_by_admin)
			continue;
		stage = MAX(stage, note->stage);
	}
	return stage;
}

bool team_find(const struct mine_facts *facts, const struct membership *folder, struct team *ret)
{
	EACH_FACT (model, facts, folders) {
		/* Only its founder can give a folder to a team. */
		const struct people_team_note *note =
			membership_announcement(model, &folder->id, &folder->founder);

		if (!note || model == folder)
			continue;
		*ret = (struct team){folder, model, .is_by_admin = note->is_by_admin};
		ret->stage = stage_of(ret);
		return true;
	}
	return false;
}

const struct membership *team_model_of_offer(const struct mine_facts *facts,
					     const struct folder_id *offered,
					     const struct device_id *sender)
{
	EACH_FACT (model, facts, folders) {
		const enum role role = membership_role(model, sender);

		if (role < ROLE_WRITER) /* It could not add the files to the model either. */
			continue;
		if (membership_announcement(model, offered, role == ROLE_ADMIN ? nullptr : sender))
			return model;
	}
	return nullptr;
}

static bool has_removal(const struct membership *folder, const struct membership_removal *removal)
{
	EACH_REMOVAL (r, folder, &removal->subject)
		if (memcmp(&r->record, &removal->record, sizeof(r->record)) == 0)
			return true;
	return false;
}

static bool was_revoked_since(const struct membership *folder,
			      const struct membership_removal *removal)
{
	EACH_REMOVAL (r, folder, &removal->subject)
		if (r->is_revocation && r->time_ms >= removal->time_ms)
			return true;
	return false;
}

const struct membership *team_original_of(const struct mine_facts *facts,
					  const struct membership *folder)
{
	EACH_FACT (original, facts, folders) {
		if (original->own_role == ROLE_NONE) /* Its roster is out of date. */
			continue;
		if (folder->team_notes_count && membership_is_guest_folder(folder, original))
			return original;
	}
	return nullptr;
}

/* Return true for a revocation in force that the founder of a guest's folder did not know of.  She
 * can invite a former member as a guest. */
static bool is_new_revocation(const struct membership *folder,
			      const struct membership_removal *removal)
{
	return removal->is_in_force &&
	       !membership_was_founded_with(folder, team_receipt(&folder->id, removal));
}

bool team_bars_from_guests(const struct mine_facts *facts, const struct membership *folder,
			   const struct membership_removal *removal)
{
	const struct membership *original = team_original_of(facts, folder);

	if (!original || !has_removal(original, removal) || !is_new_revocation(folder, removal))
		return false;
	return !was_revoked_since(folder, removal); /* An admin may have invited it again. */
}

struct hash team_guest_end(const struct folder_id *folder)
{
	const struct bytes parts[] = {bytes_text("peerfs guest end"), BYTES_OF(folder->b)};
	struct hash end;

	hash_blake_all(parts, ARRAY_LEN(parts), &end);
	return end;
}

bool team_is_guest_drained(const struct mine_facts *facts, const struct membership *folder)
{
	const struct membership *original = team_original_of(facts, folder);

	/* A former member's note may be a thief's. */
	if (!original || membership_role(original, &folder->founder) == ROLE_NONE)
		return false;
	const struct hash end = team_guest_end(&folder->id);

	for (size_t k = 0; k < original->team_notes_count; k++) {
		const struct people_team_note *note = &original->team_notes[k];

		if (device_equal(&note->author, &folder->founder) &&
		    memcmp(note->folder.b, end.b, sizeof(end.b)) == 0)
			return true;
	}
	return false;
}

bool team_has_left(const struct mine_facts *facts, const struct membership *folder,
		   const struct device_id *device)
{
	const struct membership *original = team_original_of(facts, folder);
	struct team team;

	if (team_find(facts, folder, &team))
		return membership_seat(team.model, device) &&
		       membership_role(team.model, device) == ROLE_NONE;
	if (!original)
		return false;
	EACH_REMOVAL (r, original, device)
		if (is_new_revocation(folder, r))
			return true;
	return false;
}

bool team_is_successor(const struct team *team, const struct device_id *device)
{
	const struct membership_seat *seat = membership_seat(team->folder, device);

	if (!seat || seat->is_key || seat->role != ROLE_ADMIN)
		return false;
	if (device_equal(device, &team->folder->founder))
		return team->is_by_admin;
	return membership_role(team->model, device) == ROLE_ADMIN;
}

bool team_must_follow(const struct mine *m, const struct membership *folder,
		      const struct membership_removal *removal)
{
	const struct membership *source = nullptr;
	struct team team;

	if (team_bars_from_guests(&m->facts, folder, removal))
		source = team_original_of(&m->facts, folder);
	else if (team_find(&m->facts, folder, &team) && has_removal(team.model, removal))
		source = team.model;
	if (!source || !removal->is_in_force)
		return false;
	const struct membership_seat *author = membership_seat(source, &removal->author);

	if (!author || author->is_key) /* A recovery treats each folder by itself. */
		return false;
	if (mine_describe(m, &removal->author).standing == STANDING_REVOKED) /* by a thief */
		return false;
	return !was_revoked_since(folder, removal); /* An admin may have invited it again. */
}

struct hash team_receipt(const struct folder_id *folder, const struct membership_removal *removal)
{
	const struct bytes parts[] = {bytes_text("peerfs team receipt"), BYTES_OF(folder->b),
				      BYTES_OF(removal->record.b)};
	struct hash receipt;

	hash_blake_all(parts, ARRAY_LEN(parts), &receipt);
	return receipt;
}

bool team_lacks_receipt(const struct membership *model, const struct folder_id *folder,
			const struct membership_removal *removal)
{
	if (!removal->is_in_force)
		return false;
	const struct hash receipt = team_receipt(folder, removal);

	for (size_t k = 0; k < model->team_notes_count; k++) {
		const struct people_team_note *note = &model->team_notes[k];

		if (membership_role(model, &note->author) == ROLE_NONE) /* It may be the subject. */
			continue;
		if (note->stage == PEOPLE_STAGE_OFFERED &&
		    memcmp(note->folder.b, receipt.b, sizeof(receipt.b)) == 0)
			return false;
	}
	for (size_t k = 0; k < model->approvals_count;
	     k++) /* An admin has dismissed the warning. */
		if (memcmp(&model->approvals[k].record, &receipt, sizeof(receipt)) == 0)
			return false;
	return true;
}

bool team_is_unjoined(const struct mine_facts *facts, const struct people_team_note *note)
{
	if (note->stage != PEOPLE_STAGE_CREATED)
		return false;
	if (facts->lacks_folders) /* It may be one of those. */
		return false;
	for (size_t k = 0; k < facts->folders_count; k++)
		if (names(note, &facts->folders[k].id))
			return facts->folders[k].own_role == ROLE_NONE;
	return true;
}

bool team_awaits_second_admin(const struct mine_facts *facts, const struct team *team)
{
	const struct device_id *creator = &team->folder->founder;
	bool has_absent_admin = false;

	if (!facts->keeps_offers) /* Its user has accepted the folder, and knows of it. */
		return false;
	if (membership_role(team->folder, creator) != ROLE_ADMIN)
		return false;
	if (membership_role(team->model, creator) < ROLE_READER)
		return false;
	for (size_t k = 0; k < team->model->seats_count; k++) {
		const struct membership_seat *seat = &team->model->seats[k];

		if (seat->is_key || seat->role != ROLE_ADMIN ||
		    device_equal(&seat->device, &facts->self))
			continue;
		if (membership_role(team->folder, &seat->device) == ROLE_ADMIN)
			return false;
		has_absent_admin = true;
	}
	return has_absent_admin;
}

bool team_has_passed_key(const struct team *team, const struct device_id *key,
			 const struct device_id *installer)
{
	const struct membership_seat *seat = membership_seat(team->model, key);

	if (!seat || !seat->is_key || seat->role != ROLE_ADMIN)
		return false;
	return !device_equal(&seat->admitted_by, installer);
}

enum team_place team_place_of(const struct mine *m, const struct membership_seat *seat,
			      int64_t now_ms)
{
	if (seat->is_key || seat->role == ROLE_NONE || device_equal(&seat->device, &m->facts.self))
		return TEAM_NO_COMPUTER;
	if (seat->until_ms && seat->until_ms < now_ms)
		return TEAM_ENDED;
	if (mine_describe(m, &seat->device).standing == STANDING_REVOKED)
		return TEAM_REVOKED;
	return TEAM_INCLUDED;
}

enum team_step team_next_step(struct team_facts f)
{
	if (f.stage == PEOPLE_STAGE_DONE) /* From now on, the admins decide as in any folder. */
		return TEAM_STEP_NONE;
	if (f.stage == PEOPLE_STAGE_CREATED)
		return TEAM_STEP_OFFER;
	if (!f.has_successor)
		return TEAM_STEP_AWAIT_ADMIN;
	if (!f.is_by_admin) {
		if (f.stage == PEOPLE_STAGE_OFFERED)
			return TEAM_STEP_TAKE_OVER;
		if (f.creator_role == ROLE_ADMIN && f.creator_model_role < ROLE_READER)
			return TEAM_STEP_REMOVE_CREATOR;
		if (f.creator_role == ROLE_ADMIN && f.creator_model_role != ROLE_ADMIN)
			return TEAM_STEP_SET_ROLE;
		if (f.owner == TEAM_OWNER_OTHER)
			return TEAM_STEP_REPLACE_OWNER;
	}
	return f.owner == TEAM_OWNER_DUE ? TEAM_STEP_SET_OWNER : TEAM_STEP_FINISH;
}

static const char step_names[TEAM_STEPS][sizeof("remove_creator")] = {
	[TEAM_STEP_OFFER] = "offer",
	[TEAM_STEP_AWAIT_ADMIN] = "await_admin",
	[TEAM_STEP_TAKE_OVER] = "take_over",
	[TEAM_STEP_SET_ROLE] = "set_role",
	[TEAM_STEP_REMOVE_CREATOR] = "remove_creator",
	[TEAM_STEP_REPLACE_OWNER] = "replace_owner",
	[TEAM_STEP_SET_OWNER] = "set_owner",
	[TEAM_STEP_FINISH] = "finish",
	[TEAM_STEP_NONE] = "none"};

const char *team_step_name(enum team_step step)
{
	assert(step < TEAM_STEPS);
	return step_names[step];
}

enum team_step team_step_parse(const char *name)
{
	for (enum team_step step = 0; step < TEAM_STEPS; step++)
		if (strcmp(step_names[step], name) == 0)
			return step;
	return TEAM_STEP_NONE;
}
