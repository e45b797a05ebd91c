// SPDX-License-Identifier: MIT
/* gateway_password.c - see gateway_password.h */
#include "cli/gateway/gateway_password.h"
#include "base/cleanup.h"
#include "cli/client/locate.h"
#include "cli/gateway/gateway_facts.h"
#include "cli/gateway/web_state.h"
#include "cli/status/show_dates.h"
#include "config/last_run.h"
#include "os/field.h"

#define KIND "password"
#define BASELINE "baseline"
#define END "end"

enum err gateway_password_begin(const struct hash *key)
{
	json_auto_t *standing = locate_ask_daemon(GATEWAY_FACTS_METHOD);
	json_auto_t *baseline = gateway_facts_baseline(standing);

	field_set_signed(baseline, "restored_ms", last_run_restored_ms());
	return web_state_put_json(key, KIND, BASELINE, baseline);
}

/* STORED(0.10.0): a password had no baseline. */
void gateway_password_note_upgrade(void)
{
	if (web_state_find(nullptr, KIND, BASELINE) != ERR_NOENT)
		return;
	json_auto_t *baseline = gateway_facts_baseline(nullptr);
	auto_free char *text = json_dumps(baseline, JSON_COMPACT);

	if (text)
		(void)web_state_add(nullptr, KIND, BASELINE, text);
}

/* Returns NULL after a failure, and then every removal counts. */
static json_t *load_baseline(const struct hash *key)
{
	json_t *baseline = web_state_get_json(key, KIND, BASELINE);

	if (baseline)
		return baseline;
	gateway_password_note_upgrade();
	return web_state_get_json(nullptr, KIND, BASELINE);
}

static json_t *describe(struct gateway_decision d, const char *folder)
{
	const char *who = d.cause->person[0] ? d.cause->person : d.cause->name;
	json_t *reason;

	if (d.verdict == GATEWAY_REVOCATION)
		reason = json_sprintf("%s was revoked from \"%s\"", d.cause->name, folder);
	else if (d.verdict == GATEWAY_NO_MEMBER)
		reason = json_sprintf("%s was removed from \"%s\"", who, folder);
	else
		reason = json_sprintf("the access of %s to \"%s\" %s on %s", who, folder,
				      d.verdict == GATEWAY_LAST_WEEK ? "ends" : "ended",
				      show_dates_format((uint64_t)d.until_ms).text);
	json_t *judgement = json_pack("{s:o}", "reason", reason);

	if (d.verdict == GATEWAY_LAST_WEEK)
		field_set_signed(judgement, "until_ms", d.until_ms);
	return judgement ? judgement : json_null();
}

static json_t *describe_restore(void)
{
	json_t *judgement =
		json_pack("{s:s}", "reason", "this computer was restored from a backup");

	return judgement ? judgement : json_null();
}

/* Without memory, this returns a JSON null, which counts as an end. */
static json_t *judge_in(const json_t *folder, const json_t *baseline)
{
	auto_free struct gateway_roster *roster = gateway_facts_roster(folder, baseline, nullptr);

	if (!roster)
		return json_null();
	const struct gateway_decision d = gateway_rule_password(roster);

	return d.verdict == GATEWAY_OPEN ? nullptr : describe(d, field_text(folder, "name"));
}

json_t *gateway_password_judge(const struct hash *key, const json_t *standing,
			       const json_t *folders, bool is_in_use)
{
	json_auto_t *worst = web_state_get_json(key, KIND, END);
	json_auto_t *baseline = worst ? nullptr : load_baseline(key);

	if (baseline && (int64_t)field_number(baseline, "restored_ms") != last_run_restored_ms())
		return describe_restore(); /* G11 */
	for (size_t i = 0; i < json_array_size(folders) && !gateway_password_has_ended(worst);
	     i++) {
		const char *name = json_string_value(json_array_get(folders, i));
		const json_t *folder =
			name ? gateway_facts_folder(standing, "name", name) : nullptr;
		json_auto_t *found = folder ? judge_in(folder, baseline) : nullptr;

		if (!found)
			continue;
		if (worst && field_number(worst, "until_ms") <= field_number(found, "until_ms"))
			continue;
		json_decref(worst);
		worst = json_incref(found);
		if (is_in_use && baseline && gateway_password_has_ended(worst))
			(void)web_state_put_json(key, KIND, END, worst);
	}
	return json_incref(worst);
}

bool gateway_password_has_ended(const json_t *judgement)
{
	return judgement && !json_object_get(judgement, "until_ms");
}
