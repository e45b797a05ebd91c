// SPDX-License-Identifier: MIT
/*
 * leave.c - retire this device from a folder, and remove its store
 *
 * The replica decides whether that loses data (parts/copies/node_loss.h).  This module tells it
 * about ignored files, words its refusals, and acts on its permit.  The daemon's mutex is held only
 * to end the mount and to remove the store.
 */
#include "base/format.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/databases.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/members/loss_check.h"
#include "daemon/rpc/paper_state.h"
#include "daemon/rpc/person_view.h"
#include "daemon/rpc/tell.h"
#include "daemon/unopened.h"
#include "folder/bucket/hostbucket.h"
#include "replica/members/roster_guest.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/peers/node_people.h"
#include <stdlib.h>

#define WAIT_MS 10000 /* for the members to hear that this device has left */

struct leave {
	struct asked *a;
	struct folder *f;
	bool force;
	bool keep_files; /* the caller copies all files out, including the ignored ones */
	bool deletes_ignored; /* the user has agreed to that */
	struct loss_call call;
	/* From read_members(): */
	enum role role;
	bool shares_key; /* with another machine, which stays a member */
	uint32_t others, connected, other_admins, other_helpers;
	struct node_keeping keeping;
	struct purge_status purge;
	struct node_member members[MEMBERS_MAX];
};

static void read_members(struct leave *l)
{
	struct host *h = l->f->host;

	host_lock(h);
	const uint32_t count = node_members(host_node(h), l->members, MEMBERS_MAX);

	l->role = node_role(host_node(h), &l->a->d->device.pub);
	node_keeping(host_node(h), &l->keeping);
	node_purge_status(host_node(h), &l->purge);
	const bool has_copy = node_start_has_successor(host_node(h));

	host_unlock(h);
	l->shares_key = l->role != ROLE_NONE && (has_copy || loop_shares_key(l->a->d->loop, l->f));
	l->others = l->connected = l->other_admins = l->other_helpers = 0;
	for (const struct node_member *m = l->members; m < l->members + count; m++) {
		if (m->self || m->sheet || m->role == ROLE_NONE)
			continue;
		l->others++;
		l->other_admins += m->role == ROLE_ADMIN;
		l->other_helpers += m->role == ROLE_HELPER;
		l->connected += m->connected;
	}
}

/* A mount that ends removes its store of ignored files if that is empty. */
static bool would_delete_ignored(const struct leave *l)
{
	struct folders_where where;

	if (l->keep_files)
		return false;
	folders_where(l->a->d, l->f, &where);
	return where.dir[0] ? where.counts.ignored_files > 0 : host_has_private(l->f->host);
}

static bool is_stopped_by_ignored(const struct leave *l)
{
	return !l->deletes_ignored && would_delete_ignored(l);
}

/* Return true if members stay, but none that can read the files. */
static bool leaves_only_helpers(const struct leave *l)
{
	if (l->role < ROLE_READER) /* This device cannot read them either. */
		return false;
	if (l->shares_key) /* The other machine stays. */
		return false;
	if (hostbucket_is_read_only(l->f->host)) /* Such a copy is no member. */
		return false;
	return l->others && l->others == l->other_helpers;
}

static enum loss_command command_of(const struct leave *l)
{
	if (l->keep_files && (!l->others || leaves_only_helpers(l)))
		return LOSS_LEAVE_LAST;
	return hostbucket_is_read_only(l->f->host) ? LOSS_LEAVE_READ_ONLY : LOSS_LEAVE;
}

/*
 * ---- what --force gives up ----
 *
 * The check ends at its first reason to refuse, and needs the members.  This account asks nobody,
 * so it is good only for warnings.
 */

struct endangered {
	struct tally_sum sum;
	uint64_t largest_bytes;
	json_t *largest_path;
};

static void add_file(struct endangered *files, const struct tally_file *file)
{
	tally_add(&files->sum, file->local);
	if (files->largest_path && file->local <= files->largest_bytes)
		return;
	json_decref(files->largest_path);
	files->largest_path = tell_text(file->path + (file->path[0] == '/'));
	files->largest_bytes = file->local;
}

/* Describe the files, and release their example. */
static json_t *take_json(struct endangered *files)
{
	json_t *sum = survey_sum_json(files->sum);

	if (files->largest_path)
		field_set(sum, "example", files->largest_path);
	return sum;
}

/* Add the files that no other keeper has promised.  Returns true if all files were examined. */
static bool count_files(const struct leave *l, json_t *losses)
{
	struct endangered only_here = {0}, unconfirmed = {0};
	struct host *h = l->f->host;

	if (l->role == ROLE_HELPER) /* It has no tree. */
		return false;
	if (health_require(l->f, &l->a->say)) /* Its index may be unreadable. */
		return false;
	host_lock(h);
	struct tally *tally = tally_new(host_node(h), NULL);

	host_unlock(h);
	if (!tally)
		return false;
	for (enum err e = ERR_OK; (!e || e == ERR_AGAIN) && !cancel_is_due(l->a->d, l->f);) {
		struct tally_file file;

		host_lock(h);
		e = tally_next(tally, host_node(h), &file);
		if (!e && file.verdict.kind == VERDICT_ONLY_HERE)
			add_file(&only_here, &file);
		else if (!e && file.local && !file.verdict.promised)
			add_file(l->others ? &unconfirmed : &only_here, &file);
		host_yield(h);
		host_unlock(h);
	}
	const bool is_whole = tally_totals(tally)->is_whole;

	tally_free(tally);
	field_set(losses, "only_here", take_json(&only_here));
	field_set(losses, "unconfirmed", take_json(&unconfirmed));
	return is_whole;
}

static json_t *losses_json(const struct leave *l)
{
	json_t *losses = json_object();

	field_set_flag(losses, "counted", count_files(l, losses));
	field_set_flag(losses, "ignored", l->call.has_ignored);
	field_set_flag(losses, "keeper", l->others && l->keeping.keeps);
	field_set_flag(losses, "last_admin",
		       l->others && l->role == ROLE_ADMIN && !l->other_admins && !l->shares_key);
	host_lock(l->f->host);
	field_set_flag(losses, "quarantined", loss_has_undecided(host_node(l->f->host), NULL));
	host_unlock(l->f->host);
	return losses;
}

/* ---- refusals ---- */

/* A refusal names one reason, but --force waives all. */
#define AND_THE_REST ", and everything else that only this computer has"

#define refuse(l, format, ...)                                                                     \
	__extension__({                                                                            \
		const struct leave *refused = (l);                                                 \
		folders_failed(&refused->a->say, EXIT_LAST_COPY, "cannot leave \"%s\": " format,   \
			       refused->a->name, ##__VA_ARGS__);                                   \
	})

static enum exits refuse_files(const struct leave *l, enum loss_kind kind)
{
	const struct losses *losses = &l->call.report.losses;
	const char *name = l->a->name;
	char path[PATHS_ENTRY_MAX];

	if (l->role == ROLE_HELPER)
		return refuse(l, "this helper stores contents that no connected computer has. "
				 "Connect the other computers or another helper, or add --force to "
				 "delete the contents.");
	host_lock(l->f->host);
	const enum err e = view_path(node_view(host_node(l->f->host)), losses->example[kind], path,
				     sizeof(path));

	host_unlock(l->f->host);
	const char *file = e ? "a file" : path + 1;

	if (kind == LOSS_UNLISTED)
		return refuse(
			l,
			"no connected computer can read %s, which may reuse contents that only "
			"this computer has. Connect or invite the computer that wrote the file, or "
			"remove the file. Adding --force deletes the contents" AND_THE_REST
			". To return to an "
			"earlier version, run: peerfs restore --unreadable %s",
			file, name);
	if (kind == LOSS_LAST_READABLE)
		return refuse(l,
			      "only this computer has the last readable version of %s. Adding "
			      "--force deletes it" AND_THE_REST
			      ". Connect or invite the computer that wrote the file. If that is "
			      "gone for good, run on a writer, with its own name for \"%s\": "
			      "peerfs restore --unreadable FOLDER",
			      file, name);
	return refuse(l,
		      "%s on no other connected computer, or damaged there, for example %s. Adding "
		      "--force deletes the only copy" AND_THE_REST
		      ". To save it, run this on another computer: peerfs pin %s && peerfs wait %s "
		      "--pulled",
		      format_count(losses->count[kind], "file is", "files are").text, file, name,
		      name);
}

static enum exits refuse_loss(const struct leave *l, enum loss_kind kind)
{
	switch ((int)kind) {
	case LOSS_IGNORED:
		return refuse(l, "it has ignored files, which exist only on this computer. Adding "
				 "--force deletes them" AND_THE_REST
				 ". To keep all files, add --keep-files.");
	case LOSS_UNPUBLISHED:
		if (databases_are_stuck(l->f->host, (struct inode_id){0, 0}, "leave", &l->a->say))
			return EXIT_LAST_COPY;
		return refuse(l, "recent writes are still being stored. Try again in a moment.");
	case LOSS_UNDELIVERED:
		return refuse(l, "no connected computer that stays has all changes on a working "
				 "disk. Adding --force deletes the files and changes that only "
				 "this computer has. To see why, run: peerfs status");
	case LOSS_HELD:
		return refuse(l,
			      "only this computer has deleted or replaced files whose replacements "
			      "have not arrived. Adding --force deletes them" AND_THE_REST
			      ". Let a computer with a full copy fetch them, or restore them. To "
			      "see how, run: peerfs status");
	case LOSS_QUARANTINED:
		return refuse(l, "this computer may have the only copy of quarantined changes. "
				 "Adding --force deletes it" AND_THE_REST
				 ". Have an admin accept or reject them first. To "
				 "see them, run: peerfs status");
	case LOSS_HISTORY:
		return refuse(l, "a computer with a full copy has yet to fetch earlier versions "
				 "that only this computer has. Adding --force deletes them. Run on "
				 "that computer: peerfs wait --pulled");
	default:
		return refuse_files(l, kind);
	}
}

/* A removed device has no connections, so the usual advice cannot work. */
static enum exits refuse_removed(const struct leave *l, enum removal removal)
{
	host_lock(l->f->host);
	const bool has_keys = node_roster_has_keys(host_node(l->f->host));
	const bool has_undecided = loss_has_undecided(host_node(l->f->host), NULL);

	host_unlock(l->f->host);
	if (!has_keys || has_undecided)
		return refuse(l,
			      "this computer was removed, and may have the only copy of %s, which "
			      "it cannot export. Adding --force deletes them" AND_THE_REST
			      ". To pass them on, ask an "
			      "admin for an invitation, then run: peerfs join",
			      has_keys ? "quarantined changes" : "encrypted files");
	return refuse(l,
		      "this computer was %s, so it cannot pass on its files and changes. Leaving "
		      "deletes its history. %s: peerfs leave %s --force%s",
		      removal == REMOVAL_REVOKED ? "revoked" : "retired",
		      l->keep_files ? "Run"
				    : "Copy out the files with \"peerfs export\" first, then run",
		      l->a->name, l->keep_files ? " --keep-files" : "");
}

/* The other checks would mislead: their advice, such as "keep none", changes both machines. */
static enum exits refuse_shared_key(const struct leave *l)
{
	const char *name = l->a->name;

	(void)refuse(l,
		     "another machine uses this computer's key, so both would stop being members. "
		     "Adding --force drops only this copy%s. Run: peerfs wait %s --pushed && "
		     "peerfs leave %s --force%s",
		     would_delete_ignored(l) ? ", and deletes its ignored files" : "", name, name,
		     l->keep_files ? " --keep-files" : "");
	return EXIT_REFUSED;
}

static enum exits refuse_last_admin(const struct leave *l)
{
	(void)refuse(
		l,
		"the other computers would be without an admin computer, which adds and removes "
		"members. Run: peerfs role DEVICE admin, or: peerfs invite %s --role admin",
		l->a->name);
	return EXIT_REFUSED;
}

/* Whatever the helpers store, this device has the last key to it. */
static enum exits refuse_last_reader(const struct leave *l)
{
	(void)refuse(l,
		     "only helpers would stay, and they cannot read the files. Add another "
		     "computer first. To leave and keep "
		     "the files instead, run: peerfs leave %s --keep-files",
		     l->a->name);
	/* Scripts expect the code of the other reason, if there is one. */
	return l->call.has_ignored || l->keeping.keeps ? EXIT_LAST_COPY : EXIT_REFUSED;
}

static enum exits refuse_unsettled(const struct leave *l)
{
	return refuse(l, "the folder changed during the check. Close the programs that use it, and "
			 "try again.");
}

static enum exits explain_refusal(const struct leave *l)
{
	const struct loss_report *report = &l->call.report;
	const enum removal removal = loop_own_removal(l->a->d->loop, l->f);
	const char *name = l->a->name;

	assert(!l->force); /* The messages offer --force. */
	assert(report->outcome > LOSS_ACCEPTABLE);
	if (removal != REMOVAL_NONE && !l->call.has_ignored)
		return refuse_removed(l, removal);
	switch ((int)report->outcome) {
	case LOSS_UNACCEPTABLE:
		return refuse_loss(l, report->refused);
	case LOSS_IS_KEEPER:
		if (l->role == ROLE_HELPER)
			return refuse(
				l,
				"this helper keeps a full copy. When another full copy has "
				"everything, run on an admin: peerfs keep %s none --helper DEVICE",
				name);
		return refuse(l,
			      "this computer keeps a full copy. Run: peerfs keep %s none && peerfs "
			      "wait %s --copies 1",
			      name, name);
	case LOSS_LAST_ADMIN:
		return refuse_last_admin(l);
	default:
		return refuse_unsettled(l);
	}
}

/* ---- the request ---- */

static enum exits check_edit_mark(const struct leave *l)
{
	const uint64_t expected = (uint64_t)method_integer(l->a, "edit_mark");

	if (!expected || expected == host_edit_mark(l->f->host))
		return EXIT_DONE;
	if (l->deletes_ignored)
		return refuse(l, "files were changed after the ignored ones were listed. Close the "
				 "programs that use the folder, and try again.");
	return refuse(l, "files were changed while they were being copied. Close the programs that "
			 "use the folder, and try again.");
}

/* Return true if the caller has asked to be told, not refused, that this device is a keeper. */
static bool can_stop_keeping(const struct leave *l)
{
	if (!field_flag(l->a->parameters, "can_stop_keeping"))
		return false;
	if (l->call.report.outcome != LOSS_IS_KEEPER)
		return false;
	if (l->role < ROLE_WRITER) /* Only an admin can change what a helper keeps. */
		return false;
	return loop_own_removal(l->a->d->loop, l->f) == REMOVAL_NONE;
}

static enum exits report_keeper(const struct leave *l)
{
	if (l->role == ROLE_ADMIN && !l->other_admins) /* The user would stop keeping in vain. */
		return refuse_last_admin(l);
	field_set_flag(l->a->result, "is_keeper", true);
	field_set_number(l->a->result, "keepers_reachable",
			 l->keeping.keepers - l->keeping.unreachable);
	return EXIT_DONE;
}

static enum exits check(struct leave *l, bool is_preview)
{
	struct asked *a = l->a;

	read_members(l);
	a->result = json_pack("{s:b, s:b, s:I}", "heard", false, "cancels_purge",
			      l->purge.is_requested && l->others, "edit_mark",
			      (json_int_t)host_edit_mark(l->f->host));
	l->call = loss_check_of(a, command_of(l), &a->d->device.pub);
	l->call.has_ignored = is_stopped_by_ignored(l);
	field_set_flag(a->result, "has_ignored", l->call.has_ignored);
	field_set_flag(a->result, "only_helpers", leaves_only_helpers(l));
	field_set_flag(a->result, "is_last", command_of(l) == LOSS_LEAVE_LAST);
	const enum exits x = check_edit_mark(l);

	if (is_preview && field_flag(a->parameters, "losses"))
		field_set(a->result, "losses", losses_json(l));
	if (x || l->force)
		return x;
	if (l->shares_key)
		return refuse_shared_key(l);
	if (leaves_only_helpers(l) && !l->keep_files)
		return refuse_last_reader(l);
	(void)host_settle(l->f->host, 0); /* the check waits for the result */
	const enum err e = is_preview ? loss_check_preview(a, l->f, &l->call)
				      : loss_check_finish(a, l->f, &l->call);

	if (e)
		return loss_check_failed(a, l->f, "leave", e);
	if (l->call.report.outcome > LOSS_ACCEPTABLE) {
		loss_check_forget(l->f, &l->call);
		return is_preview && can_stop_keeping(l) ? report_keeper(l) : explain_refusal(l);
	}
	loss_check_put_progress(&l->call, a->result);
	field_set_number(a->result, "lost_versions", l->call.report.losses.count[LOSS_HISTORY]);
	return EXIT_DONE;
}

static bool is_disconnected(void *leave)
{
	struct leave *l = leave;

	read_members(l);
	return !l->connected;
}

/* Retire this device.  Returns true if the members have hung up, or if nobody needs to know. */
static bool announce(struct leave *l)
{
	const struct eventcount_limits limits = {.timeout_ms = WAIT_MS, .rest_ms = 5};
	struct daemon *d = l->a->d;
	struct event ev = {.kind = EV_ADMIT, .member = {MEMBER_RETIRE, d->device.pub, ROLE_NONE}};

	read_members(l);
	if (!l->others)
		return true;
	if (hostbucket_is_read_only(l->f->host)) /* Such a copy writes no records. */
		return true;
	if (l->role == ROLE_NONE || loop_own_removal(d->loop, l->f)) /* It is no member. */
		return true;
	if (l->shares_key) /* The record would retire the other machine too. */
		return true;
	if (!l->connected) /* The record would be deleted with the store. */
		return false;
	if (host_step(l->f->host, &ev))
		return false;
	return host_wait(l->f->host, limits, is_disconnected, l);
}

/* Take a reference to the folder.  The caller holds the daemon's mutex. */
static bool get_folder(struct leave *l, bool ends_mount)
{
	l->f = loop_get(l->a->d->loop, l->a->name);
	if (l->f && ends_mount)
		folders_end_mount(l->a->d, l->f);
	return l->f != NULL;
}

/* The caller holds the daemon's mutex.  The folder may have been mounted again since the check. */
static enum exits remove_store(struct leave *l)
{
	struct asked *a = l->a;

	if (!get_folder(l, true))
		return folders_none(a->d, a->name, &a->say);
	l->call.has_ignored = is_stopped_by_ignored(l);
	const enum loss_permit permit = loss_check_permit(l->f, &l->call, l->force);
	const enum exits x = permit == PERMIT_NONE ? refuse_unsettled(l) : check_edit_mark(l);

	if (x) {
		if (!l->force)
			loss_check_end(l->f, &l->call);
		loop_put(a->d->loop, l->f);
		return x;
	}
	assert(permit == (l->force ? PERMIT_FORCED : PERMIT_CHECKED));
	host_set_leaving(l->f->host, true);
	field_set_flag(a->result, "heard", announce(l));
	field_set_flag(a->result, "shares_key", l->shares_key);
	return folders_remove(a->d, l->f, permit, &a->say);
}

/* Give up a folder whose store is missing.  Returns false if the request is not about one. */
static bool leave_lost(const struct leave *l, bool is_preview)
{
	struct asked *a = l->a;
	struct unopened folder;

	if (!l->force) /* Its disk may only be unplugged, and nothing can be checked. */
		return false;
	if (l->keep_files) /* There are no files to copy out. */
		return false;
	if (!unopened_get(a->d->unopened, a->name, &folder))
		return false;
	if (folder.loss == UNOPENED_NOT_LOST) /* It fails to open for another reason. */
		return false;
	if (!is_preview) {
		unopened_forget(&a->d->paths, a->name);
		unopened_drop(a->d->unopened, a->name);
	}
	a->result = json_pack("{s:b, s:b}", "heard", false, "store_missing", true);
	return true;
}

/* A guest's folder does not count: it goes with its share, which is no sign of a new user. */
static bool has_paper(const struct leave *l)
{
	const struct paper paper = paper_state_get(&l->a->d->paths);

	host_lock(l->f->host);
	struct node *n = host_node(l->f->host);
	const enum role role = node_role(n, &paper.key);
	const bool is_for_guest = roster_guest_is_marked(node_people_roster(n));

	host_unlock(l->f->host);
	return paper.exists && role == ROLE_ADMIN && !is_for_guest;
}

static enum exits check_and_leave(struct leave *l, bool is_preview)
{
	struct asked *a = l->a;

	if (leave_lost(l, is_preview))
		return EXIT_DONE;
	(void)pthread_mutex_lock(&a->d->mutex);
	const bool is_open = get_folder(l, !is_preview);

	(void)pthread_mutex_unlock(&a->d->mutex);
	if (!is_open)
		return folders_none(a->d, a->name, &a->say);
	enum exits x = check(l, is_preview);
	const bool is_of_paper = has_paper(l);

	loop_put(a->d->loop, l->f); /* the mutex comes before a reference */
	if (x || is_preview)
		return x;
	(void)pthread_mutex_lock(&a->d->mutex);
	x = remove_store(l);
	(void)pthread_mutex_unlock(&a->d->mutex);
	if (!x && is_of_paper)
		paper_state_note_leaving(&a->d->paths);
	return x;
}

static enum exits on_leave(struct asked *a)
{
	struct leave *l = calloc(1, sizeof(*l));

	if (!l)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	l->a = a;
	l->force = field_flag(a->parameters, "force");
	l->keep_files = field_flag(a->parameters, "keep_files");
	/* Without a mark, the answer could cover files that the user has not seen. */
	l->deletes_ignored =
		field_flag(a->parameters, "deletes_ignored") && method_integer(a, "edit_mark");
	const enum exits x = check_and_leave(l, field_flag(a->parameters, "check"));

	if (!x)
		person_view_note_leaving(a->d);
	free(l);
	return x;
}

const struct method leave_methods[] = {
	{"leave", WITH_NAME | OWN_WAIT, on_leave, MAY_DESTROY},
	{0},
};
