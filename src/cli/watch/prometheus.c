// SPDX-License-Identifier: MIT
/* prometheus.c - see prometheus.h.  peerfs-json(5) lists the metrics. */
#include "cli/watch/prometheus.h"
#include "base/escape.h"
#include "cli/health/assess.h"
#include "os/field.h"

#define SHORT_ID 16 /* hexadecimal digits */

/* A metric whose name ends in _total is a counter, and any other a gauge. */
struct metric {
	const char *name; /* without "peerfs_" */
	const char *key; /* of a number, a flag, or a list whose entries are counted */
	const char *help;
	unsigned decimals; /* 3 for a key in milliseconds, 6 for microseconds */
};

static const struct metric daemon_metrics[] = {
	{"log_errors_total", "errors_logged", "Errors that the daemon has logged.", 0},
	{"log_warnings_total", "warnings_logged", "Warnings that the daemon has logged.", 0},
};

static const struct metric folder_metrics[] = {
	{"folder_files", "files", "Files in the folder.", 0},
	{"folder_conflicts", "conflicts", "Unresolved conflicts.", 0},
	{"folder_alerts", "alerts", "Devices with an undecided mass change.", 0},
	{"folder_members", "members", "Members, including this device.", 0},
	{"folder_members_connected", "connected", "Other members that are connected.", 0},
	{"folder_keeper", "keeps", "Whether this device is a keeper.", 0},
	{"folder_keepers", "keepers", "Other devices that are keepers.", 0},
	{"folder_keepers_current", "keepers_current",
	 "Other keepers that have their part of the current tree.", 0},
	{"folder_keepers_complete", "keepers_complete",
	 "Other keepers that have all of the current tree.", 0},
	{"folder_copies_wanted", "copies_wanted", "Keepers that each file should have.", 0},
	{"folder_unsent_bytes", "bytes_unsealed", "Written bytes that are not yet a version.", 0},
	{"folder_reads_waiting", "reads_waiting", "Reads that wait for other devices.", 0},
	{"folder_blocks_awaited", "pieces_awaited", "Blocks that are being fetched.", 0},
	{"folder_blocks_damaged", "pieces_damaged", "Stored blocks that are damaged.", 0},
	{"folder_files_unavailable", "files_lacking",
	 "Pinned or kept files that no connected device has.", 0},
	{"folder_evicted_bytes_total", "evicted_bytes", "Contents evicted from the cache.", 0},
	{"folder_last_scrub_timestamp_seconds", "scrubbed_ms",
	 "When a scrub of the whole store last ended.", 3},
	{"store_damaged", "store_damaged",
	 "Whether the journal is damaged, or its repair is incomplete.", 0},
	{"store_contents_bytes", "pack_bytes", "Stored contents and history.", 0},
	{"store_journal_bytes", "journal_bytes", "Size of the journal.", 0},
	{"store_staging_bytes", "data_bytes", "Size of the log of recent writes.", 0},
	{"store_free_bytes", "store_free", "Free space on the store's disk.", 0},
	{"store_limit_bytes", "cache_size", "The setting cache_size, or 0 if no size is set.", 0},
};

static const struct metric safety_metric = {"folder_safe", "safe",
					    "Whether the folder is known to be safe.", 0};

static const struct metric bucket_metrics[] = {
	{"bucket_objects", "objects", "Objects with contents in the folder's bucket.", 0},
	{"bucket_bytes", "bucket_bytes", "Size of those objects.", 0},
	{"bucket_pending_bytes", "pending_bytes", "Contents that have yet to be transferred.", 0},
	{"bucket_requests_total", "requests", "Requests to the bucket.", 0},
};

static const struct metric checkpoint_metrics[] = {
	{"checkpoint_enabled", "enabled", "Whether all members support checkpoints.", 0},
	{"checkpoint_loading", "loading", "Whether the folder is being loaded from a checkpoint.",
	 0},
	{"checkpoint_timestamp_seconds", "latest_ms", "When the latest checkpoint was made, or 0.",
	 3},
	{"checkpoint_bytes", "latest_bytes", "Size of the latest checkpoint.", 0},
	{"checkpoint_log_bytes", "log_bytes", "Size of the changes since the latest checkpoint.",
	 0},
	{"checkpoint_blockers", "blockers", "Members that a checkpoint or a truncation waits for.",
	 0},
};

static const struct metric member_metrics[] = {
	{"member_connected", "connected", "Whether the member is connected.", 0},
	{"member_last_seen_timestamp_seconds", "last_seen_ms",
	 "When the member was last connected, or 0 for never.", 3},
	{"member_batches_behind", "lacks_bundles",
	 "Batches of changes that a connected member has not received.", 0},
	{"member_round_trip_seconds", "round_trip_usec", "Round-trip time to a connected member.",
	 6},
	{"member_received_bytes_total", "received_bytes", "Bytes received from the member.", 0},
	{"member_sent_bytes_total", "sent_bytes", "Bytes sent to the member.", 0},
};

static void write_header(FILE *to, const char *name, const char *help)
{
	const char *suffix = strrchr(name, '_');

	(void)fprintf(to, "# HELP peerfs_%s %s\n# TYPE peerfs_%s %s\n", name, help, name,
		      suffix && strcmp(suffix, "_total") == 0 ? "counter" : "gauge");
}

/* Write a label.  Its value is escaped for a terminal, and then for the format. */
static void write_label(FILE *to, const char *prefix, const char *value)
{
	(void)fprintf(to, "%s=\"", prefix);
	for (struct bytes rest = bytes_text(value); rest.len;) {
		char safe[ESCAPE_CHAR_MAX];

		(void)escape_next(&rest, safe);
		(void)fprintf(to, "%s%s", safe[0] == '\\' || safe[0] == '"' ? "\\" : "", safe);
	}
	(void)fputc('"', to);
}

/* Write the name and first labels of a sample.  Names of devices need not be unique; ids are. */
static void open_sample(FILE *to, const char *name, const json_t *folder, const json_t *member)
{
	(void)fprintf(to, "peerfs_%s", name);
	write_label(to, "{folder", field_text(folder, "name"));
	if (!member)
		return;
	write_label(to, ",device", field_text(member, "name"));
	(void)fprintf(to, ",id=\"%.*s\"", SHORT_ID, field_text(member, "device"));
}

static void write_value(FILE *to, const struct metric *m, const json_t *object)
{
	const json_t *value = json_object_get(object, m->key);
	const unsigned long long number =
		field_number(object, m->key) + json_is_true(value) + json_array_size(value);

	if (m->decimals)
		(void)fprintf(to, " %.*f\n", (int)m->decimals,
			      (double)number / (m->decimals == 3 ? 1e3 : 1e6));
	else
		(void)fprintf(to, " %llu\n", number);
}

static void write_sample(FILE *to, const struct metric *m, const json_t *folder,
			 const json_t *member)
{
	if (!json_object_get(member ? member : folder, m->key))
		return;
	open_sample(to, m->name, folder, member);
	(void)fputc('}', to);
	write_value(to, m, member ? member : folder);
}

static void write_members(FILE *to, const struct metric *m, const json_t *folders)
{
	const json_t *folder;
	size_t i;

	write_header(to, m->name, m->help);
	json_array_foreach(folders, i, folder)
	{
		const json_t *members = json_object_get(folder, "other_members");

		for (size_t k = 0; k < json_array_size(members); k++)
			write_sample(to, m, folder, json_array_get(members, k));
	}
}

/* Write a metric whose key is in an object that a folder may have. */
static void write_parts(FILE *to, const struct metric *m, const json_t *folders, const char *part)
{
	const json_t *folder;
	size_t i;

	write_header(to, m->name, m->help);
	json_array_foreach(folders, i, folder)
	{
		if (!json_object_get(folder, part))
			continue;
		open_sample(to, m->name, folder, NULL);
		(void)fputc('}', to);
		write_value(to, m, json_object_get(folder, part));
	}
}

/* Write one sample for each kind of problem.  The list has those of one kind together. */
static void write_problems(FILE *to, const json_t *folder)
{
	const json_t *problems = json_object_get(folder, "problems"), *problem;
	size_t i, count = 0;

	json_array_foreach(problems, i, problem)
	{
		count++;
		if (field_is(json_array_get(problems, i + 1), "id", field_text(problem, "id")))
			continue;
		open_sample(to, "folder_problems", folder, NULL);
		write_label(to, ",problem", field_text(problem, "id"));
		write_label(to, ",severity", field_text(problem, "severity"));
		(void)fprintf(to, "} %zu\n", count);
		count = 0;
	}
}

static void write_health(FILE *to, json_t *facts)
{
	json_auto_t *folders = assess_unattended(facts, NULL);

	write_header(to, "folder_problems", "Problems that peerfs status reports, by kind.");
	for (size_t i = 0; i < json_array_size(folders); i++)
		write_problems(to, json_array_get(folders, i));
}

void prometheus_write(FILE *to, json_t *facts)
{
	const json_t *folders = json_object_get(facts, "folders");

	write_header(to, "up", "Whether the daemon is running and answers.");
	(void)fprintf(to, "peerfs_up %d\n", facts != NULL);
	if (!facts)
		return;
	write_header(to, "info", "The device's name and the daemon's version.");
	write_label(to, "peerfs_info{device", field_text(facts, "name"));
	write_label(to, ",version", field_text(facts, "version"));
	(void)fputs("} 1\n", to);
	for (size_t i = 0; i < ARRAY_LEN(daemon_metrics); i++) {
		write_header(to, daemon_metrics[i].name, daemon_metrics[i].help);
		(void)fprintf(to, "peerfs_%s", daemon_metrics[i].name);
		write_value(to, &daemon_metrics[i], facts);
	}
	write_health(to, facts);
	for (size_t i = 0; i < ARRAY_LEN(folder_metrics); i++) {
		write_header(to, folder_metrics[i].name, folder_metrics[i].help);
		for (size_t k = 0; k < json_array_size(folders); k++)
			write_sample(to, &folder_metrics[i], json_array_get(folders, k), NULL);
	}
	write_parts(to, &safety_metric, folders, "safety");
	for (size_t i = 0; i < ARRAY_LEN(bucket_metrics); i++)
		write_parts(to, &bucket_metrics[i], folders, "bucket");
	for (size_t i = 0; i < ARRAY_LEN(checkpoint_metrics); i++)
		write_parts(to, &checkpoint_metrics[i], folders, "checkpoints");
	for (size_t i = 0; i < ARRAY_LEN(member_metrics); i++)
		write_members(to, &member_metrics[i], folders);
}
