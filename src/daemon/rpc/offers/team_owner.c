// SPDX-License-Identifier: MIT
/* team_owner.c - see team_owner.h */
#include "daemon/rpc/offers/team_owner.h"
#include "daemon/rpc/members/owner_methods.h"
#include "daemon/rpc/members/roster_edit.h"
#include "daemon/rpc/method.h"
#include "replica/members/roster_recovery.h"
#include "replica/parts/peers/node_people.h"

struct ownership {
	bool exists, is_doubtful;
	bool can_be_made; /* by this device */
	struct device_id key, author;
};

static struct ownership ownership_of(struct daemon *d, const struct membership *folder)
{
	struct folder *f = roster_edit_open(d, folder);
	struct ownership ret = {};
	const struct roster_member *unused;
	struct owner_key owner;

	if (!f)
		return ret;
	host_lock(f->host);
	struct roster *r = node_people_roster(host_node(f->host));
	const struct people *people = node_people_get(host_node(f->host));

	ret.can_be_made = roster_owner_obstacle(r, OWNER_FIRST, &unused) == OBSTACLE_NONE;
	ret.exists = roster_owner_key(r, &owner) && owner.key;
	if (ret.exists) {
		ret.key = owner.key->device;
		ret.author = owner.author ? owner.author->device : (struct device_id){};
		ret.is_doubtful =
			!people || roster_recovery_find_doubt(r, people, &(struct owner_doubt){}) >=
					   DOUBT_RETIRED;
	}
	host_unlock(f->host);
	loop_put(d->loop, f);
	return ret;
}

bool team_owner_find_key(struct daemon *d, const struct membership *model, struct device_id *ret)
{
	const struct ownership owner = ownership_of(d, model);

	*ret = owner.key;
	return owner.exists && !owner.is_doubtful;
}

enum team_owner team_owner_judge(struct daemon *d, const struct team *team)
{
	const struct ownership present = ownership_of(d, team->folder);
	struct device_id key;
	const bool has_key = team_owner_find_key(d, team->model, &key);
	const struct membership_seat *seat = membership_seat(team->folder, &key);

	if (present.exists && device_equal(&present.key, &key))
		return TEAM_OWNER_SETTLED;
	if (present.exists)
		return device_equal(&present.author, &team->folder->founder) ? TEAM_OWNER_OTHER
									     : TEAM_OWNER_SETTLED;
	if (seat && (!seat->is_key || seat->role != ROLE_ADMIN)) /* An admin has removed the key. */
		return TEAM_OWNER_SETTLED;
	return has_key ? TEAM_OWNER_DUE : TEAM_OWNER_SETTLED;
}

enum exits team_owner_set(struct daemon *d, const struct team *team, struct folders_say *say)
{
	struct owner_request request = {.action = OWNER_FIRST};
	const struct device_id *key = &request.record.key;

	if (!ownership_of(d, team->folder).can_be_made) /* It is another admin's turn. */
		return EXIT_DONE;
	if (!team_owner_find_key(d, team->model, &request.record.key))
		return EXIT_DONE;
	if (!membership_seat(team->folder, key)) {
		struct event ev = {.kind = EV_ADMIT,
				   .member = {.what = MEMBER_ADD, .subject = *key}};
		const enum exits x = roster_edit_step(d, team->folder, &ev, say);

		if (x)
			return x;
	}
	struct folder *f = roster_edit_open(d, team->folder);

	if (!f)
		return EXIT_DONE;
	const enum err e = owner_methods_run(f, &request);

	loop_put(d->loop, f);
	if (!e ||
	    e == ERR_REFUSED) /* A member is just joining.  Its next record causes a review. */
		return EXIT_DONE;
	return folders_failed(say, exits_of(e), "cannot make the team's key the owner key: %s",
			      err_text(e));
}

void team_owner_pass_to_guest(struct daemon *d, const struct mine *m,
			      const struct membership *folder)
{
	const struct team team = {.folder = folder, .model = team_original_of(&m->facts, folder)};
	struct folders_say say;

	if (folder->own_role != ROLE_ADMIN || !team.model)
		return;
	if (team_owner_judge(d, &team) != TEAM_OWNER_DUE)
		return;
	const enum exits x = team_owner_set(d, &team, &say);

	if (x && x != EXIT_REFUSED) /* This device is still joining, or was just demoted. */
		report(REPORT_WARN, "%s: %s", folder->name, say.text);
}
