// SPDX-License-Identifier: MIT
/* assess.c - complete the daemon's status with what only the command knows */
#include "cli/health/assess.h"
#include "cli/adopt/adopt_originals.h"
#include "cli/adopt/adoption.h"
#include "cli/client/setup_record.h"
#include "cli/gateway/gateway_link_status.h"
#include "cli/gateway/gateway_status.h"
#include "cli/health/dht_offer.h"
#include "cli/health/run_notes.h"
#include "cli/status/diagnose.h"
#include "cli/status/reach.h"
#include "cli/status/show_originals.h"
#include "cli/status/show_ready.h"
#include "os/field.h"

/* The originals of one folder take the space that another needs. */
static void offer_other_originals(const json_t *folders)
{
	for (size_t i = 0; i < json_array_size(folders); i++)
		for (size_t k = 0; k < json_array_size(folders); k++)
			if (i != k)
				show_originals_offer(json_array_get(folders, i),
						     json_array_get(folders, k));
}

static void assess(json_t *status, const json_t *peers, bool may_write)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = field_text(folder, "name");

		if (peers)
			field_set(folder, "other_members", diagnose_other_members(peers, name));
		field_set(folder, "adoptions",
			  may_write ? adoption_status(name) : adoption_peek(name));
		field_set(folder, "unfinished_setup", setup_record_load(folder));
		field_set(folder, "originals", adopt_originals_list(name, may_write));
		diagnose_folder(folder, json_object_get(folder, "other_members"));
	}
	gateway_status_assess(status);
	gateway_link_status_diagnose(json_object_get(status, "folders"));
	offer_other_originals(json_object_get(status, "folders"));
	field_set(status, "outside", reach_sum_up(json_object_get(status, "folders")));
	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		(void)json_object_set(folder, "logs_to_journal",
				      json_object_get(status, "systemd"));
		diagnose_unopened(folder);
	}
	show_ready_set_computer(status);
}

void assess_status(json_t *status, const json_t *peers)
{
	assess(status, peers, true);
	dht_offer_assess(status);
	run_notes_add(json_object_get(status, "device_problems"), status);
}

json_t *assess_unattended(json_t *status, const json_t *peers)
{
	json_t *folders = json_array();

	assess(status, peers, false);
	(void)json_array_extend(folders, json_object_get(status, "unopened"));
	(void)json_array_extend(folders, json_object_get(status, "folders"));
	return folders;
}
