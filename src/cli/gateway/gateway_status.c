// SPDX-License-Identifier: MIT
/* gateway_status.c - see gateway_status.h */
#include "cli/gateway/gateway_status.h"
#include "cli/gateway/gateway_list.h"
#include "cli/gateway/gateway_switch.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

json_t *gateway_status_publish(const json_t *entry)
{
	static const char *const keys[] = {"url",   "port",  "folders",     "uploads",    "edits",
					   "links", "reach", "self_signed", "fingerprint"};
	json_t *gateway = json_object();

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_object_set(gateway, keys[i], json_object_get(entry, keys[i]));
	return gateway;
}

json_t *gateway_status_rights(const json_t *gateway)
{
	const json_t *folders = json_object_get(gateway, "folders");
	json_t *text = json_string("can read ");

	for (size_t i = 0; i < json_array_size(folders); i++)
		wording_append(text, "%s\"%s\"", i ? ", " : "",
			       json_string_value(json_array_get(folders, i)));
	if (field_flag(gateway, "uploads"))
		wording_append(text, ", and %s files",
			       field_flag(gateway, "edits") ? "add, rename and delete" : "add");
	if (field_flag(gateway, "links"))
		wording_append(text, ", and create links");
	return text;
}

static void report_stopped_gateway(const json_t *folders)
{
	json_auto_t *settings = gateway_switch_load();
	const json_t *folder;
	size_t i;

	json_array_foreach(folders, i, folder)
	{
		if (settings && !gateway_list_serves(settings, field_text(folder, "name")))
			continue;
		json_t *p =
			problem_add(json_object_get(folder, "problems"), PROBLEM_GATEWAY_STOPPED,
				    "the gateway for phones is on, but is not running");

		problem_explain(p, "Its port may be taken, or its certificate unreadable.");
		problem_fix(p, "For the reason", "peerfs log");
		problem_fix(p, "To correct its settings", "peerfs web on FOLDER...");
	}
}

void gateway_status_assess(json_t *status)
{
	json_auto_t *all = gateway_list_all();
	json_t *running = json_array();
	const json_t *entry;
	size_t i;

	json_array_foreach(all, i, entry)
	{
		if (field_flag(entry, "running"))
			(void)json_array_append_new(running, gateway_status_publish(entry));
	}
	field_set(status, "gateways", running);
	entry = json_array_get(all, 0);
	if (gateway_switch_is_on() &&
	    !(field_flag(entry, "lasting") && field_flag(entry, "running")))
		report_stopped_gateway(json_object_get(status, "folders"));
}
