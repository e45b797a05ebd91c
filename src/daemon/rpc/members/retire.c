// SPDX-License-Identifier: MIT
/*
 * retire.c - retire or revoke a member, or change its role
 *
 * Without a folder, a removal applies to all of the member's folders.  If it succeeds in one, the
 * failures in others are in the result, which peerfs-json(5) describes.  The table of
 * parts/copies/loss_policy.h says what happens about data that only the member has.
 */
#include "base/cleanup.h"
#include "base/format.h"
#include "daemon/rpc/contents/silence.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/history/last_deletions.h"
#include "daemon/rpc/members/decide.h"
#include "daemon/rpc/members/dependents.h"
#include "daemon/rpc/members/loss_check.h"
#include "daemon/rpc/owner_status.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/person_view.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "os/clock.h"
#include "person/team.h"
#include "replica/parts/copies/grade.h"
#include "replica/parts/copies/loss_estimate.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/keeping/node_contact.h"

#define PREVIEW_USEC 1000000 /* for the estimate before a revocation, which must not wait */
#define PREVIEW_STEPS_MIN 4096 /* so that a busy machine still counts a small folder */

struct member_change {
	struct asked *a;
	enum member_kind what;
	enum role role;
	bool force;
	struct candidate target;
	uint64_t deadline_usec; /* of estimates */
	const struct person_view *before; /* for a revocation; otherwise NULL */
	/* In the current folder, before the change: */
	struct folder *f;
	struct node_member subject; /* zeros if it is unknown there */
	bool is_admin, has_other_admin; /* a recovery key does not count */
	bool is_reachable, is_keeping_helper, has_date;
	uint32_t count;
	struct node_member members[MEMBERS_MAX];
};

static void read_folder(struct member_change *c, struct folder *f)
{
	const struct device_id *device = &c->target.member.device;

	c->f = f;
	c->subject = (struct node_member){.role = ROLE_NONE};
	c->has_other_admin = false;
	host_lock(f->host);
	struct node *n = host_node(f->host);

	c->count = node_members(n, c->members, MEMBERS_MAX);
	c->is_admin = node_role(n, &c->a->d->device.pub) == ROLE_ADMIN;
	c->has_date = node_dates_until(n, device) != ACCESS_DATE_NEVER;
	c->is_reachable = grade_is_reachable(n, device);
	c->is_keeping_helper =
		node_role(n, device) == ROLE_HELPER && node_was_keeping_helper(n, device);
	host_unlock(f->host);
	for (const struct node_member *m = c->members; m < c->members + c->count; m++) {
		c->has_other_admin |= m->role == ROLE_ADMIN && !m->self && !m->sheet;
		if (device_equal(&m->device, device))
			c->subject = *m;
	}
}

static bool has_store(const struct member_change *c)
{
	return c->subject.role != ROLE_NONE && !c->subject.sheet;
}

/* Choose the row of the policy. */
static enum loss_command command_of(const struct member_change *c)
{
	const enum loss_command unchecked =
		c->what == MEMBER_RETIRE ? LOSS_RETIRE_UNCHECKED : LOSS_REVOKE;

	if (c->what == MEMBER_ROLE)
		return LOSS_ROLE;
	if (c->force)
		return unchecked;
	if (!has_store(c)) /* It has no data to lose. */
		return unchecked;
	if (c->what == MEMBER_RETIRE && c->is_reachable)
		return LOSS_RETIRE;
	/* The command has found the device connected.  A disconnection must not skip the check. */
	if (c->what == MEMBER_RETIRE && field_flag(c->a->parameters, "fetched"))
		return LOSS_RETIRE;
	if (c->is_keeping_helper) /* Once removed, it cannot export its store. */
		return LOSS_REMOVE_HELPER;
	return unchecked;
}

static bool warns(const struct member_change *c, enum loss_kind kind)
{
	const enum loss_action action = loss_policy(command_of(c), kind);

	return action == LOSS_WARN || action == LOSS_ASK;
}

/* ---- warnings ---- */

/* Add the "stranded_" keys.  Returns false if not all files were counted. */
static bool put_estimate(const struct member_change *c, json_t *result)
{
	struct loss_estimate *estimate = loss_estimate_new(&c->subject.device);
	const struct inode_id *examples;
	struct host *h = c->f->host;
	char path[PATHS_ENTRY_MAX];
	enum err e = ERR_AGAIN;

	if (!estimate)
		return false;
	json_t *paths = json_array();

	host_lock(h);
	for (uint64_t steps = 0; e == ERR_AGAIN; steps++) {
		if (steps >= PREVIEW_STEPS_MIN && clock_usec() >= c->deadline_usec)
			break;
		e = loss_estimate_step(estimate, host_node(h));
		host_yield(h);
	}
	const uint64_t files = loss_estimate_files(estimate, &examples);

	for (uint64_t i = 0; i < MIN(files, LOSS_EXAMPLES_MAX); i++) {
		if (view_path(node_view(host_node(h)), examples[i], path, sizeof(path)))
			continue;
		json_t *entry = json_object();

		tell_put(entry, "path", path + 1);
		(void)json_array_append_new(paths, entry);
	}
	host_unlock(h);
	field_set_number(result, "stranded_files", files);
	field_set(result, "stranded_paths", paths);
	last_deletions_add(c->a->d, c->f, examples, MIN(files, LOSS_EXAMPLES_MAX), result);
	field_set_flag(result, "stranded_by_others",
		       files && !e && !loss_estimate_has_own_file(estimate));
	loss_estimate_free(estimate);
	return e == ERR_OK;
}

static bool has_unchecked_keeper(const struct member_change *c)
{
	if (c->what != MEMBER_RETIRE) /* The other changes do not wait for keepers. */
		return false;
	if (c->force || !has_store(c))
		return false;
	if (silence_check_keepers(c->a->d->loop, c->f))
		return true;
	host_lock(c->f->host);
	const uint32_t doubts =
		node_contact_doubts(host_node(c->f->host), &c->subject.device, NULL);

	host_unlock(c->f->host);
	return doubts > 0;
}

/* Return true if a retirement cannot ask the device for the changes that it has not sent. */
static bool may_have_unsent(const struct member_change *c)
{
	if (command_of(c) != LOSS_RETIRE_UNCHECKED || c->is_reachable)
		return false;
	return has_store(c) && c->subject.role >= ROLE_WRITER;
}

static void put_warnings(const struct member_change *c, json_t *result)
{
	if (c->what == MEMBER_ROLE) {
		const bool ends_keeping = c->subject.keeps && c->role == ROLE_READER;

		field_set_flag(result, "ended_keeping", ends_keeping);
		if (ends_keeping && warns(c, LOSS_CURRENT))
			(void)put_estimate(c, result);
		return;
	}
	host_lock(c->f->host);
	const bool has_undecided = loss_has_undecided(host_node(c->f->host), &c->subject.device);

	host_unlock(c->f->host);
	tell_put(result, "former_role", role_text(c->subject.role));
	field_set_flag(result, "undecided", has_undecided && warns(c, LOSS_QUARANTINED));
	field_set_flag(result, "unchecked_ignored",
		       c->subject.role != ROLE_HELPER && warns(c, LOSS_IGNORED));
	field_set_flag(result, "unchecked_changes", may_have_unsent(c));
	if (!has_store(c))
		return;
	if (warns(c, LOSS_CURRENT)) {
		(void)put_estimate(c, result);
	} else { /* the check has found no loss */
		field_set_number(result, "stranded_files", 0);
		field_set(result, "stranded_paths", json_array());
	}
}

static json_t *describe_result(const struct member_change *c)
{
	struct host *h = c->f->host;
	json_t *unaware = json_array();
	struct node_counts counts;
	json_int_t connected = 0;

	host_lock(h);
	node_counts(host_node(h), &counts);
	const bool is_exposed = node_key_exposed(host_node(h));
	const enum role role = node_role(host_node(h), &c->subject.device);

	for (const struct node_member *m = c->members; m < c->members + c->count; m++) {
		if (m->self || m->sheet || node_role(host_node(h), &m->device) == ROLE_NONE)
			continue;
		if (m->connected)
			connected++;
		else
			(void)json_array_append_new(unaware, tell_text(m->name));
	}
	host_unlock(h);
	return json_pack("{s:o, s:s, s:I, s:b, s:o, s:I}", "name", tell_text(c->f->name), "role",
			 role_text(role), "files", (json_int_t)counts.files, "new_key",
			 role == ROLE_NONE && !is_exposed, "unaware", unaware, "connected",
			 connected);
}

/* ---- refusals ---- */

static const char *action_of(const struct member_change *c)
{
	return c->is_keeping_helper ? "remove the helper from" : "retire the computer from";
}

#define refuse(c, format, ...)                                                                     \
	__extension__({                                                                            \
		const struct member_change *refused = (c);                                         \
		folders_failed(&refused->a->say, EXIT_LAST_COPY, "cannot %s \"%s\": " format,      \
			       action_of(refused), refused->f->name, ##__VA_ARGS__);               \
	})

static enum exits explain_refusal(const struct member_change *c, const struct loss_report *report)
{
	const uint64_t count = report->losses.count[report->refused];
	const char *name = c->f->name;

	if (report->outcome == LOSS_ADMIN_BUSY)
		return refuse(c, "another admin is leaving or retiring a computer, or its disk is "
				 "failing. Try again in a moment.");
	if (report->outcome != LOSS_UNACCEPTABLE)
		return refuse(c, "the folder changed during the check. Close the programs that use "
				 "it on that computer and try again, or add --force.");
	if (report->refused == LOSS_UNPUBLISHED)
		return refuse(c,
			      "it has writes that it has not sent yet. Close the programs that use "
			      "the folder there and try again, or add --force to give them up.");
	if (report->refused == LOSS_QUARANTINED)
		return refuse(
			c, "it may have the only copy of quarantined changes or later work. Accept "
			   "or reject them first, or add --force. To see them, run: peerfs status");
	if (report->refused == LOSS_HISTORY)
		return refuse(
			c,
			"it may have the only copy of %s that could not be stored here. Free some "
			"space or raise cache_size, or add --force to give up that history.",
			format_count(count, "earlier version", "earlier versions").text);
	if (c->is_keeping_helper)
		return refuse(c,
			      "it may have the only copy of %s. Adding --force gives them up. To "
			      "save them first, connect another computer with a full copy, or run: "
			      "peerfs keep %s all && peerfs wait %s --pulled",
			      format_count(count, "file", "files").text, name, name);
	return refuse(c,
		      "it may have the only copy of %s that could not be fetched. Other full "
		      "copies count only while online. Adding --force retires it anyway. To see "
		      "the cause, run: peerfs why %s",
		      format_count(count, "file", "files").text, name);
}

static enum exits refuse_last_admin(const struct member_change *c)
{
	return folders_failed(
		&c->a->say, EXIT_REFUSED,
		"\"%s\" would be left without an admin. To appoint another one first, "
		"run: peerfs role DEVICE admin",
		c->f->name);
}

static enum exits cannot_change(const struct member_change *c, enum err e)
{
	return folders_failed(&c->a->say, exits_of(e), "cannot change the members of \"%s\": %s",
			      c->f->name, err_text(e));
}

static enum exits check_rights(const struct member_change *c)
{
	struct folders_say *say = &c->a->say;

	if (!c->is_admin)
		return folders_failed(
			say, EXIT_REFUSED,
			"only an admin of \"%s\" can change its members. To see who is "
			"one, run: peerfs devices",
			c->f->name);
	if (c->subject.self && c->what != MEMBER_ROLE)
		return folders_failed(say, EXIT_REFUSED,
				      "cannot remove this computer from \"%s\" here: another admin "
				      "must create the new key. Run the command on another admin's "
				      "computer. To appoint one, run: peerfs role DEVICE admin",
				      c->f->name);
	if (owner_status_is_key(c->f, &c->subject.device))
		return folders_failed(
			say, EXIT_REFUSED,
			"%s is the owner key of \"%s\", which no computer can remove or demote. To "
			"replace it, run: peerfs recovery --print --owner FOLDER",
			c->subject.name, c->f->name);
	if (c->subject.role == ROLE_HELPER && c->what == MEMBER_ROLE)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot change the role of a helper in \"%s\": it has only "
			"encrypted data. Run peerfs leave on it, then invite it with the "
			"new role",
			c->f->name);
	if (c->role == ROLE_ADMIN && c->has_date)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot make %s an admin of \"%s\": its access has a date, which "
			"an admin could remove. First run: peerfs until DEVICE never",
			c->subject.name, c->f->name);
	const bool demotes_itself = c->subject.self && c->role != ROLE_ADMIN;

	if (demotes_itself && !c->has_other_admin)
		return refuse_last_admin(c);
	return hostbucket_is_read_only(c->f->host) ? cannot_change(c, ERR_ROFS) : EXIT_DONE;
}

/* ---- the change ---- */

static enum exits write_record(const struct member_change *c)
{
	assert(c->is_admin);
	assert(device_equal(&c->subject.device, &c->target.member.device));
	assert(c->what == MEMBER_ROLE || !c->subject.self); /* That needs the checks of "leave". */
	assert((c->what == MEMBER_ROLE) == (c->role != ROLE_NONE));

	struct event ev = {.kind = EV_ADMIT, .member = {c->what, c->subject.device, c->role}};
	const enum err e = c->before && dependents_includes(c->before, c->f->name)
				   ? dependents_revoke(c->f, &c->subject.device)
				   : host_step(c->f->host, &ev);

	if (e == ERR_REFUSED)
		return refuse_last_admin(c);
	return e ? cannot_change(c, e) : EXIT_DONE;
}

static enum exits write_if_permitted(const struct member_change *c, const struct loss_call *call)
{
	assert(call->report.outcome == LOSS_ACCEPTABLE);

	/* Contents that were just fetched must survive a power failure. */
	const enum err e = files_pack_sync(host_files(c->f->host));

	if (e)
		return cannot_change(c, e);
	if (loss_check_permit(c->f, call, false) == PERMIT_NONE)
		return explain_refusal(c, &call->report);
	return write_record(c);
}

static enum exits check_and_write(const struct member_change *c, struct losses *ret)
{
	/* The policy only warns about the other changes. */
	assert(c->what != MEMBER_ROLE);
	assert(!c->force && has_store(c));

	struct loss_call call = loss_check_of(c->a, command_of(c), &c->subject.device);
	const enum err e = loss_check_finish(c->a, c->f, &call);

	if (e)
		return loss_check_failed(c->a, c->f, action_of(c), e);
	if (call.report.outcome != LOSS_ACCEPTABLE)
		return explain_refusal(c, &call.report);
	*ret = call.report.losses;
	const enum exits x = write_if_permitted(c, &call);

	loss_check_end(c->f, &call);
	return x;
}

static bool applies_to_folder(const struct member_change *c)
{
	if (c->subject.role != ROLE_NONE)
		return true;
	/* A thief may have made the device leave, or may have stolen it after its retirement. */
	return c->what == MEMBER_REMOVE &&
	       people_status_is_revocable(c->f, &c->target.member.device);
}

/* Return true if the device is out of this folder and of its model.  An admin's daemon repeats a
 * revocation in the model at once, and may come before the command that makes both. */
static bool is_revoked_with_model(const struct member_change *c)
{
	const struct device_id *device = &c->target.member.device;

	if (c->what != MEMBER_REMOVE || !c->is_admin || !device_equal(&c->subject.device, device))
		return false;
	auto_view view = person_view_take(c->a->d);
	const struct membership *folder = view ? person_view_folder(view, c->f->name) : nullptr;

	return folder && membership_role(folder, device) == ROLE_NONE &&
	       !people_status_is_revocable(c->f, device) &&
	       team_has_left(&view->mine->facts, folder, device);
}

static enum exits change_in_folder(const struct member_change *c, json_t **ret)
{
	const bool applies = applies_to_folder(c);

	if (!applies && !is_revoked_with_model(c))
		return EXIT_DONE;
	enum exits x = check_rights(c);

	if (x)
		return x;
	const bool is_unchecked = has_unchecked_keeper(c);
	struct losses losses = {0};

	if (applies)
		x = warns(c, LOSS_CURRENT) ? write_record(c) : check_and_write(c, &losses);
	if (x && !is_revoked_with_model(c))
		return x;
	*ret = describe_result(c);
	if (c->what == MEMBER_REMOVE)
		(void)people_status_add_access(c->f, &c->subject.device, *ret);
	if (c->what != MEMBER_ROLE)
		owner_status_add_doubt(c->a->d, c->f, *ret);
	field_set_flag(*ret, "unchecked_keeper", is_unchecked);
	put_warnings(c, *ret); /* last, so that a revocation never waits for the count */
	return EXIT_DONE;
}

/* Estimate what a removal would lose.  With "fetch", run the check of a retirement instead. */
static enum exits preview_in_folder(const struct member_change *c, json_t **ret)
{
	const bool of_history = field_flag(c->a->parameters, "history");
	const bool fetches = field_flag(c->a->parameters, "fetch");

	if (!has_store(c))
		return EXIT_DONE;
	if (fetches && !c->is_admin) /* The retirement will be refused. */
		return EXIT_DONE;
	if (fetches && !c->is_reachable) /* Nothing can be fetched from it. */
		return EXIT_DONE;
	*ret = json_pack("{s:o}", "name", tell_text(c->f->name));
	if (!fetches) {
		field_set_flag(*ret, "complete", put_estimate(c, *ret));
		field_set_flag(*ret, "reachable", c->is_reachable);
		return EXIT_DONE;
	}
	struct loss_call call = loss_check_of(c->a, LOSS_RETIRE, &c->subject.device);
	const enum err e = loss_check_preview(c->a, c->f, &call);

	field_set_number(*ret, "stranded_files",
			 call.report.losses.count[of_history ? LOSS_HISTORY : LOSS_CURRENT]);
	field_set_flag(*ret, "complete", !e && call.report.outcome >= LOSS_ACCEPTABLE);
	field_set_flag(*ret, "answered", !e && call.report.subject_has_answered);
	if (!e)
		loss_check_put_progress(&call, *ret);
	return EXIT_DONE;
}

/* ---- the methods ---- */

typedef enum exits folder_action(const struct member_change *c, json_t **ret);

/* Act in each folder of the request.  It fails if one folder failed, and none had a result. */
static enum exits act_in_folders(struct member_change *c, folder_action *act, json_t *results)
{
	const char *only = method_text(c->a, "folder");
	enum exits failure = EXIT_DONE;
	bool has_result = false;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(c->a->d->loop, i)); loop_put(c->a->d->loop, f), i++) {
		json_t *result = NULL;

		if (only && strcmp(f->name, only) != 0)
			continue;
		read_folder(c, f);
		const enum exits x = act(c, &result);

		has_result |= result != NULL;
		if (x) {
			failure = x;
			result = json_pack("{s:o, s:o}", "name", tell_text(f->name), "failed",
					   tell_text(c->a->say.text));
		}
		if (result)
			(void)json_array_append_new(results, result);
	}
	return has_result ? EXIT_DONE : failure;
}

static enum exits answer(struct asked *a, enum member_kind what, enum role role, folder_action *act,
			 const struct person_view *before)
{
	auto_free struct member_change *c = calloc(1, sizeof(*c));
	char id[2 * sizeof(struct device_id) + 1];

	if (!c)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	const enum exits x = decide_find_member(a, what == MEMBER_REMOVE, &c->target);

	if (x)
		return x;
	if (what == MEMBER_ROLE && c->target.folders > 1)
		return folders_failed(
			&a->say, EXIT_USAGE,
			"\"%s\" is a member of several folders. Name one: peerfs role "
			"DEVICE %s FOLDER",
			method_text(a, "device"), role_text(role));
	c->a = a;
	c->what = what;
	c->role = role;
	c->before = before;
	c->force = field_flag(a->parameters, "force");
	c->deadline_usec = act == preview_in_folder ? clock_usec() + PREVIEW_USEC : UINT64_MAX;
	ids_hex(BYTES_OF(c->target.member.device.b), id);
	a->result = json_pack("{s:o, s:s, s:[]}", "name", tell_text(c->target.member.name),
			      "device", id, "folders");
	return act_in_folders(c, act, json_object_get(a->result, "folders"));
}

static enum exits on_role(struct asked *a)
{
	const char *text = method_text(a, "role");
	enum role role;

	if (!method_text(a, "device"))
		return method_lacks(a, "device");
	if (!text || !role_parse(text, &role) || role < ROLE_READER)
		return folders_failed(&a->say, EXIT_USAGE,
				      "the role must be reader, writer or admin");
	return answer(a, MEMBER_ROLE, role, change_in_folder, nullptr);
}

static enum exits on_revoke(struct asked *a)
{
	auto_view before = person_view_take(a->d);

	if (!before)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_auto_t *invitations = dependents_list_invitations(a->d, before);
	const enum exits x = answer(a, MEMBER_REMOVE, ROLE_NONE, change_in_folder, before);
	/* The next command must not rely on the device in any folder. */
	auto_view after = person_view_take(a->d);

	if (x)
		return x;
	if (after)
		dependents_review(a->d, after);
	dependents_select_ended(a->d, invitations);
	field_set(a->result, "cancelled", json_incref(invitations));
	return EXIT_DONE;
}

static enum exits on_retire(struct asked *a)
{
	return answer(a, MEMBER_RETIRE, ROLE_NONE, change_in_folder, nullptr);
}

static enum exits on_stranded(struct asked *a)
{
	return answer(a, MEMBER_REMOVE, ROLE_NONE, preview_in_folder, nullptr);
}

const struct method retire_methods[] = {
	{"role", NAMES_SKIPPED | AT_ONCE, on_role, MAY_DESTROY},
	{"revoke", NAMES_SKIPPED | AT_ONCE, on_revoke, MAY_DESTROY},
	{"retire", NAMES_SKIPPED | AT_ONCE, on_retire, MAY_DESTROY},
	{"stranded", AT_ONCE, on_stranded, KEEPS_DATA},
	{0},
};
