// SPDX-License-Identifier: MIT
/* purge_guests.c - see purge_guests.h */
#include "cli/history/purge_guests.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/peek.h"
#include "cli/members/share/guest_terms.h"
#include "cli/status/problem.h"
#include "cli/status/show_guests.h"
#include "cli/status/show_purge.h"
#include "exchange/exchange_private.h"
#include "os/field.h"

enum purge_guests_verdict purge_guests_judge(const struct purge_guests_facts *facts)
{
	if (facts->is_removed)
		return PURGE_GUESTS_REMOVED;
	if (facts->is_lost)
		return PURGE_GUESTS_LOST;
	if (!facts->is_examined)
		return PURGE_GUESTS_ELSEWHERE;
	if (!facts->has_history && !facts->is_begun && !facts->has_entry)
		return PURGE_GUESTS_NO_COPY;
	if (facts->is_cut_off)
		return PURGE_GUESTS_CUT_OFF;
	if (facts->has_entry && facts->is_behind) /* A purge spares his current file. */
		return PURGE_GUESTS_BEHIND;
	if (!facts->has_history)
		return facts->is_begun ? PURGE_GUESTS_AWAIT : PURGE_GUESTS_NO_COPY;
	return facts->has_own_work ? PURGE_GUESTS_OWN_WORK : PURGE_GUESTS_START;
}

/* ---- the facts ---- */

/* Return the path of an entry in the guest's folder, as commands take it.  The caller frees it. */
static char *path_in(const char *folder, const json_t *entry, const char *key)
{
	static char inside[PATHS_ENTRY_MAX]; /* too large for the stack */

	if (!client_read_path(entry, key, inside, sizeof(inside)))
		inside[0] = '\0';
	return exchange_tree_join(bytes_text(folder), bytes_text(inside));
}

/* Return the plan for a path in the guest's folder, or NULL.  It takes over the parameters. */
static json_t *ask_plan(const json_t *share, const json_t *entry, const char *key,
			json_t *parameters)
{
	auto_free char *path = path_in(field_text(share, "guest_folder"), entry, key);

	return peek_daemon("purge", client_path(parameters, "path", path));
}

/* Return a path of the guest's folder as a path of the original.  The caller frees it. */
static char *original_path(const json_t *share, const json_t *entry)
{
	return exchange_tree_join(bytes_text(field_text(share, "path")),
				  bytes_text(field_text(entry, "path")));
}

/* Return true unless each version that the guest has written has the contents of one that the purge
 * of the original erases. */
static bool has_own_work(const json_t *plan, const json_t *his_plan)
{
	json_t *his_digests = json_object_get(his_plan, "digests");
	const char *digest;
	json_t *unused;

	if (!his_digests) /* His versions could not be read. */
		return true;
	json_object_foreach(his_digests, digest, unused)
	{
		if (!json_object_get(json_object_get(plan, "digests"), digest))
			return true;
	}
	return false;
}

/* Return true if a plan lists a file at or below one of the paths in a list of the exchange. */
static bool lists_any(const json_t *plan, const json_t *share, const char *key)
{
	const json_t *entries = json_object_get(json_object_get(share, "exchange"), key);
	const json_t *files = json_object_get(plan, "files");

	for (size_t i = 0; i < json_array_size(entries); i++) {
		const json_t *entry = json_array_get(entries, i);
		auto_free char *path = original_path(share, entry);

		if (exchange_private_never_crosses(bytes_text(field_text(entry, "path"))))
			continue;
		for (size_t k = 0; k < json_array_size(files); k++)
			if (paths_is_within(field_text(json_array_get(files, k), "path"), path))
				return true;
	}
	return false;
}

static bool is_behind(const json_t *plan, const json_t *share)
{
	const json_t *exchange = json_object_get(share, "exchange");

	if (!field_is(share, "state", "active"))
		return true;
	if (!field_flag(exchange, "running") || json_object_get(exchange, "pause"))
		return true;
	return lists_any(plan, share, "stuck") || lists_any(plan, share, "his_held");
}

/* His folder may have remains of any file, which matter only to a purge that is about remains. */
static bool has_history(const json_t *plan, const json_t *his_plan)
{
	return field_flag(his_plan, "new") &&
	       (!field_flag(his_plan, "remains") || field_flag(plan, "remains"));
}

static struct purge_guests_facts gather(const json_t *plan, const json_t *share,
					const json_t *his_plan)
{
	return (struct purge_guests_facts){.is_removed = !json_object_get(share, "path"),
					   .is_lost = field_is(share, "state", "lost"),
					   .is_examined = his_plan != nullptr,
					   .has_history = has_history(plan, his_plan),
					   .is_begun = field_flag(his_plan, "requested") ||
						       field_number(his_plan, "file_count") ||
						       show_purge_has_older_history(his_plan),
					   .has_entry = field_flag(his_plan, "exists"),
					   .is_behind = is_behind(plan, share),
					   .has_own_work = has_own_work(plan, his_plan),
					   .is_cut_off = field_flag(share, "revoked")};
}

/* ---- the results ---- */

static json_t *add_unreached(json_t *problems, json_t *share, const char *reason)
{
	json_t *p = problem_add(problems, PROBLEM_PURGE,
				"the purge has not reached \"%s\", the folder of the guest %s",
				field_text(share, "shared_as"), field_text(share, "guest"));

	problem_explain(p, "%s", reason);
	field_set_flag(share, "done", false);
	return p;
}

/* Return the computer on which the user can purge a guest's folder.  *ret_folder is its name there.
 */
static const char *find_place(const json_t *share, const char **ret_folder)
{
	const bool is_lost = field_is(share, "state", "lost");
	const bool is_here =
		json_object_get(share, "guest_folder") && (is_lost || field_flag(share, "mine"));

	*ret_folder = field_text(share, is_here ? "guest_folder" : "shared_as");
	if (!is_lost)
		return field_text(share, "computer");
	return is_here ? "this computer" : "a computer that keeps it";
}

static void offer_mount(json_t *problem, const json_t *share)
{
	const char *folder;
	json_auto_t *label =
		json_sprintf("To delete the files, first run on %s", find_place(share, &folder));

	problem_fix(problem, label ? json_string_value(label) : "Run", "peerfs mount %s DIR",
		    output_quote(folder));
}

static void offer_purge(json_t *problem, const json_t *share, const json_t *entry, const char *key)
{
	const char *folder;
	json_auto_t *label = json_sprintf("To see and erase that history, run on %s",
					  find_place(share, &folder));
	auto_free char *path = path_in(folder, entry, key);

	problem_fix(problem, label ? json_string_value(label) : "Run", "peerfs purge %s",
		    output_quote(path));
}

static void report_verdict(json_t *problems, json_t *share, enum purge_guests_verdict verdict)
{
	static const char *const reasons[PURGE_GUESTS_VERDICTS] = {
		[PURGE_GUESTS_REMOVED] =
			"The shared directory was removed, and the guest still has its files.",
		[PURGE_GUESTS_LOST] = "The share has ended, so deletions no longer cross, and "
				      "that folder may still have the files.",
		[PURGE_GUESTS_ELSEWHERE] =
			"That folder has its own history, which this command could not examine.",
		[PURGE_GUESTS_CUT_OFF] = "The guest was revoked, so nothing can be erased on the "
					 "guest's computers.",
		[PURGE_GUESTS_BEHIND] =
			"The latest changes have not crossed, so the guest's current "
			"files may have the purged contents. Delete those first.",
		[PURGE_GUESTS_OWN_WORK] =
			"Its history may have work of the guest that has never crossed."};

	assert(reasons[verdict]);
	json_t *problem = add_unreached(problems, share, reasons[verdict]);

	if (verdict == PURGE_GUESTS_LOST)
		offer_mount(problem, share);
	offer_purge(problem, share, share, "inside");
}

/* ---- one guest ---- */

static void start_at_path(const json_t *plan, json_t *share, json_t *problems)
{
	json_auto_t *his_plan =
		guest_terms_is_exchanged_here(share)
			? ask_plan(share, share, "inside", json_pack("{s:s}", "digests", "others"))
			: nullptr;
	const struct purge_guests_facts facts = gather(plan, share, his_plan);
	const enum purge_guests_verdict verdict = purge_guests_judge(&facts);

	if (verdict == PURGE_GUESTS_NO_COPY)
		return;
	if (verdict != PURGE_GUESTS_START && verdict != PURGE_GUESTS_AWAIT) {
		report_verdict(problems, share, verdict);
		return;
	}
	json_t *started = verdict == PURGE_GUESTS_START
				  ? ask_plan(share, share, "inside",
					     json_pack("{s:b, s:s}", "start", true, "plan",
						       field_text(his_plan, "plan")))
				  : json_incref(his_plan);

	if (started)
		field_set(share, "awaited_plan", started);
	else /* He has changed it meanwhile. */
		report_verdict(problems, share, PURGE_GUESTS_ELSEWHERE);
}

/* Other files may have been at a former path too, so the user decides about its history. */
static void check_former_paths(json_t *share, json_t *problems)
{
	const json_t *former = json_object_get(share, "former");
	json_t *problem = nullptr;

	for (size_t i = 0; i < json_array_size(former); i++) {
		const json_t *entry = json_array_get(former, i);
		json_auto_t *his_plan = guest_terms_is_exchanged_here(share)
						? ask_plan(share, entry, "path", json_object())
						: nullptr;

		if (his_plan && !has_history(nullptr, his_plan))
			continue;
		if (!problem)
			problem = add_unreached(problems, share,
						"The purged files were shared under other paths.");
		offer_purge(problem, share, entry, "path");
	}
}

static void start_share(const json_t *plan, json_t *share, json_t *problems)
{
	const bool is_at_path =
		json_object_get(share, "inside")
			? !exchange_private_never_crosses(bytes_text(field_text(share, "inside")))
			: !json_object_get(share, "path");
	json_t *exchange = nullptr;

	field_set_flag(share, "done", true);
	if (!is_at_path && !json_array_size(json_object_get(share, "former")))
		return;
	/* The removal of the file must cross first.  A failure leaves a state that says so. */
	if (guest_terms_is_exchanged_here(share) &&
	    !exchange_client_await(field_text(share, "id"), &exchange))
		field_set(share, "exchange", exchange);
	if (is_at_path)
		start_at_path(plan, share, problems);
	check_former_paths(share, problems);
}

/* An exchange drops the names of deleted files when a command waits for it. */
static void await_own_exchange(const json_t *plan)
{
	json_auto_t *folder = peek_folder(field_text(plan, "folder"));
	json_auto_t *before = exchange_client_state(field_text(folder, "id")), *after = nullptr;

	if (field_flag(before, "running")) /* The purged folder is itself a guest's. */
		(void)exchange_client_await(field_text(folder, "id"), &after);
}

void purge_guests_start(const json_t *plan, json_t *problems)
{
	const json_t *shares = json_object_get(plan, "guests");

	await_own_exchange(plan);
	show_guests_complete(shares);
	for (size_t i = 0; i < json_array_size(shares); i++)
		start_share(plan, json_array_get(shares, i), problems);
}

void purge_guests_conclude(json_t *share, bool is_complete, json_t *problems)
{
	const json_t *his_plan = json_object_get(share, "awaited_plan");

	assert(his_plan);
	if (is_complete) {
		output_say("the copies in \"%s\", the folder of the guest %s, are erased",
			   field_text(share, "shared_as"), field_text(share, "guest"));
	} else {
		offer_purge(add_unreached(problems, share,
					  "Not all of its computers have finished. The purge "
					  "continues in the background."),
			    share, share, "inside");
		(void)show_purge_add_obstacles(problems, his_plan, field_text(his_plan, "folder"));
	}
	(void)json_object_del(share, "awaited_plan");
}

const json_t *purge_guests_find_unreached(const json_t *plan)
{
	const json_t *shares = json_object_get(plan, "guests");

	for (size_t i = 0; i < json_array_size(shares); i++)
		if (!field_flag(json_array_get(shares, i), "done"))
			return json_array_get(shares, i);
	return nullptr;
}
