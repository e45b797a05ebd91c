// SPDX-License-Identifier: MIT
/*
 * web_overview.c - the state of all folders, within a budget of the daemon's time
 *
 * A page asks at least once a second.  That gets it a quick status, which examines no files.  The
 * survey of where the files are takes up to half a second for each folder, so it is repeated only
 * when the quick status has changed, or after a long time.  Both calls have a budget that all pages
 * share, and the last result is used while a budget is exhausted.
 *
 * I1  Each answer is based on new stamps from the daemon, which cost little.  They show that the
 *     daemon answers, and which folders have changed since the quick status.
 * I2  A status or a survey from before a change may still say that a folder is not safe, but never
 *     that it is safe or up to date.
 * I3  An idle page has a budget of its own, so it does not delay the news of a change.
 */
#include "cli/web/web_overview.h"
#include "base/ratelimit.h"
#include "cli/health/assess.h"
#include "cli/status/diagnose.h"
#include "cli/status/digest.h"
#include "cli/status/show_alerts.h"
#include "cli/status/wording.h"
#include "cli/web/web_fix.h"
#include "cli/web/web_stale.h"
#include "cli/web/web_summary.h"
#include "os/clock.h"
#include "os/field.h"
#include <pthread.h>

/* A survey is repeated without a change after this many times its own duration, or later. */
#define IDLE_FACTOR 500
#define IDLE_MIN_USEC 10000000
#define AUTOSTART_USEC 60000000 /* between two checks */

/* A limit on the time spent waiting for the daemon, in microseconds. */
struct allowance {
	uint32_t per_second, burst;
	uint32_t call_max; /* a call counts as no longer, so that one stall does not freeze the page
			    */
};
static const struct allowance quick_allowance = {5000, 1000000, 100000};
static const struct allowance survey_allowance = {7000, 600000, 1000000};

struct budget {
	uint64_t full_usec; /* for ratelimit_charge() */
	uint64_t ready_usec;
};

static struct state {
	struct budget idle_budget, change_budget, survey_budget;
	json_t *stamps; /* of each folder, for the latest request */
	json_t *quick_stamps; /* those that preceded the quick status */
	json_t *quick; /* the last quick status, with "peers" */
	int64_t quick_asked_ms; /* the wall time at which it was requested */
	json_t *survey; /* the last complete status */
	json_t *surveyed; /* the quick status that preceded it */
	uint64_t survey_expires_usec;
	bool lacks_autostart; /* it is off, and can be turned on */
	uint64_t autostart_expires_usec;
} state;

/* The first lock covers the state, and the static buffers of the diagnosis.  The second is held
 * during a survey, so that a first paint does not have to wait for one. */
static pthread_mutex_t state_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_mutex_t survey_lock = PTHREAD_MUTEX_INITIALIZER;

static void replace(json_t **slot, json_t *take_value)
{
	json_decref(*slot);
	*slot = take_value;
}

/* Charge a budget for a call that has just ended.  Returns the duration of the call. */
static uint64_t charge(struct budget *budget, const struct allowance *allowance,
		       uint64_t began_usec)
{
	const uint64_t now = clock_usec();
	const uint32_t cost = (uint32_t)MIN(now - began_usec, (uint64_t)allowance->call_max);

	budget->ready_usec = now + ratelimit_charge(&budget->full_usec, cost, allowance->burst,
						    allowance->per_second, now);
	return cost;
}

static json_t *folder_in(const json_t *status, const json_t *folder)
{
	json_t *candidate;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, candidate)
	{
		if (field_is(candidate, "id", field_text(folder, "id")))
			return candidate;
	}
	return NULL;
}

/* Return true if the survey still describes a folder of the quick status. */
static bool is_surveyed(const json_t *folder)
{
	static const char *const keys[] = {"files",          "bundles",        "records_held",
					   "files_unsealed", "bytes_unsealed", "pieces",
					   "members",        "connected",      "behind",
					   "keeps",          "safety"};
	const json_t *before = folder_in(state.surveyed, folder);

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const json_t *value = json_object_get(folder, keys[i]);

		if (value && !json_equal(value, json_object_get(before, keys[i])))
			return false;
	}
	return true;
}

/* ---- calls to the daemon ---- */

/* Bring the stamps up to date, and the quick status if the budget allows.  Returns NULL, or the
 * failure. */
static json_t *refresh_quick(const struct web_backend *backend)
{
	json_auto_t *answer = web_backend_ask(
		backend, "status", json_pack("{s:b, s:b}", "quick", true, "only_stamps", true));

	if (json_object_get(answer, "error")) /* I1 */
		return json_incref(answer);
	replace(&state.stamps, json_incref(json_object_get(answer, "stamps")));
	struct budget *budget = json_equal(state.stamps, state.quick_stamps)
					? &state.idle_budget /* I3 */
					: &state.change_budget;
	const uint64_t began = clock_usec();

	if (state.quick && began < budget->ready_usec)
		return NULL;
	replace(&state.quick, NULL);
	replace(&state.quick_stamps, json_incref(state.stamps));
	state.quick_asked_ms = clock_wall_ms();
	json_auto_t *status = web_backend_ask(backend, "status", json_pack("{s:b}", "quick", true));

	if (json_object_get(status, "error"))
		return json_incref(status);
	json_auto_t *peers = web_backend_ask(backend, "peers", NULL);

	if (json_object_get(peers, "error"))
		return json_incref(peers);
	(void)json_object_set(status, "peers", json_object_get(peers, "peers"));
	field_set_signed(status, "sampled_ms", (json_int_t)(clock_usec() / 1000));
	state.quick = json_incref(status);
	(void)charge(budget, &quick_allowance, began);
	return NULL;
}

static bool is_survey_due(void)
{
	const json_t *folders = json_object_get(state.quick, "folders");
	const uint64_t now = clock_usec();
	bool due = now >= state.survey_expires_usec;

	for (size_t i = 0; i < json_array_size(folders); i++)
		due |= !is_surveyed(json_array_get(folders, i));
	return due && now >= state.survey_budget.ready_usec;
}

/* Repeat the survey.  This releases the state's lock while it waits. */
static void refresh_survey(const struct web_backend *backend)
{
	json_t *quick = json_incref(state.quick);
	const uint64_t began = clock_usec();

	(void)pthread_mutex_unlock(&state_lock);
	json_t *survey = web_backend_ask(backend, "status", json_pack("{s:b}", "polls", true));

	(void)pthread_mutex_lock(&state_lock);
	const uint64_t cost = charge(&state.survey_budget, &survey_allowance, began);

	state.survey_expires_usec = clock_usec() + MAX(cost * IDLE_FACTOR, (uint64_t)IDLE_MIN_USEC);
	replace(&state.survey, survey);
	replace(&state.surveyed, quick);
}

/* Ask systemd again if that is due.  This releases the state's lock while it waits. */
static void refresh_autostart(const struct web_backend *backend)
{
	if (clock_usec() < state.autostart_expires_usec)
		return;
	json_auto_t *arguments = json_pack("[s, s]", "autostart", "--json");

	state.autostart_expires_usec = clock_usec() + AUTOSTART_USEC;
	(void)pthread_mutex_unlock(&state_lock);
	json_auto_t *result = web_backend_run(backend, arguments);

	(void)pthread_mutex_lock(&state_lock);
	state.lacks_autostart = field_flag(json_object_get(result, "printed"), "available");
}

/* ---- the answer ---- */

static void add_survey(json_t *folder)
{
	const json_t *survey = folder_in(state.survey, folder);
	const json_t *safety = json_object_get(survey, "safety");
	const bool is_current = is_surveyed(folder);

	if (survey && json_is_false(json_object_get(json_object_get(folder, "safety"), "outdated")))
		return; /* The quick status has the daemon's current census. */
	if (field_number(survey, "size")) {
		(void)json_object_set(folder, "size", json_object_get(survey, "size"));
		(void)json_object_set(folder, "local", json_object_get(survey, "local"));
	}
	if (field_flag(json_object_get(folder, "safety"), "safe"))
		return;
	if (field_flag(json_object_get(folder, "safety"), "local_work")) /* It needs no census. */
		return;
	const bool has_same_keepers = field_number(safety, "copies") ==
				      field_number(json_object_get(folder, "safety"), "copies");

	if (safety && (is_current || (!field_flag(safety, "safe") && has_same_keepers &&
				      field_number(survey, "files")))) {
		field_set(folder, "safety", json_deep_copy(safety));
		return;
	}
	(void)json_object_del(folder, "safety");
	field_set_flag(folder, "checking", true);
}

static bool has_changed(const json_t *folder)
{
	const char *name = field_text(folder, "name");

	return !json_equal(json_object_get(state.stamps, name),
			   json_object_get(state.quick_stamps, name));
}

/* Remove the good news from a folder that has changed since its status (I2). */
static void withdraw_verdict(json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");

	field_set_flag(json_object_get(folder, "pending"), "counted", false);
	if (!field_flag(safety, "safe") && !field_number(safety, "copies"))
		return;
	(void)json_object_del(folder, "safety");
	field_set_flag(folder, "checking", true);
}

static void add_decision(json_t *decisions, const json_t *folder, const json_t *about,
			 json_t *take_problems)
{
	const char *device = field_text(about, "device");
	json_t *fingerprints =
		web_stale_decision_fingerprints(folder, device, state.quick_asked_ms);

	web_fix_mark(folder, take_problems);
	(void)json_array_append_new(
		decisions,
		json_pack("{s:s, s:b, s:s, s:O, s:o}", "device", device, "saved",
			  field_flag(about, "saved") || field_flag(about, "retired"), "name",
			  wording_member(about), "problem", json_array_get(take_problems, 0),
			  "fingerprints", fingerprints));
	json_decref(take_problems);
}

/* List what the user can accept or reject. */
static json_t *decisions_of(const json_t *folder)
{
	const json_t *members = json_object_get(folder, "other_members");
	json_t *decisions = json_array(), *entry;
	size_t i;

	json_array_foreach(json_object_get(folder, "alerts"), i, entry)
	{
		json_t *problems = json_array();

		show_alerts_latest(problems, entry, folder,
				   wording_member_word(entry, members).text);
		add_decision(decisions, folder, entry, problems);
	}
	json_auto_t *quarantine = diagnose_merge_quarantine(json_object_get(folder, "set_aside"));

	json_array_foreach(quarantine, i, entry)
	{
		if (field_flag(entry, "decided"))
			continue;
		json_t *problems = json_array(), *list = json_pack("[O]", entry);

		diagnose_quarantine(problems, list, field_text(folder, "name"), members, true);
		add_decision(decisions, folder, entry, problems);
		json_decref(list);
	}
	return decisions;
}

static json_t *make_answer(void)
{
	json_t *answer = json_deep_copy(state.quick), *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		add_survey(folder);
		if (has_changed(folder))
			withdraw_verdict(folder);
	}
	field_set_flag(answer, "needs_survey",
		       is_survey_due() || clock_usec() >= state.autostart_expires_usec);
	assess_status(answer, answer);
	digest_sort_folders(json_object_get(answer, "folders"));
	digest_sort_folders(json_object_get(answer, "unopened"));
	web_fix_add_buttons(answer, state.lacks_autostart);
	web_summary_add(answer);
	field_set(answer, "home", json_string(getenv("HOME")));
	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		field_set(folder, "decisions", decisions_of(folder));
	}
	return answer;
}

json_t *web_overview_get(const struct web_backend *backend, bool first_paint)
{
	if (!first_paint)
		(void)pthread_mutex_lock(&survey_lock);
	(void)pthread_mutex_lock(&state_lock);
	if (!first_paint)
		refresh_autostart(backend);
	json_t *answer = refresh_quick(backend);

	if (!answer && !first_paint && is_survey_due()) {
		refresh_survey(backend);
		answer = refresh_quick(backend); /* it has the newly measured space */
	}
	if (!answer)
		answer = make_answer();
	(void)pthread_mutex_unlock(&state_lock);
	if (!first_paint)
		(void)pthread_mutex_unlock(&survey_lock);
	return answer;
}

void web_overview_invalidate(void)
{
	(void)pthread_mutex_lock(&state_lock);
	state.idle_budget = state.change_budget = state.survey_budget = (struct budget){0};
	state.survey_expires_usec = 0;
	if (state.lacks_autostart) /* The page can only turn it on. */
		state.autostart_expires_usec = 0;
	(void)pthread_mutex_unlock(&state_lock);
}
