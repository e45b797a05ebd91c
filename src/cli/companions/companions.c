// SPDX-License-Identifier: MIT
/* companions.c - see companions.h */
#include "cli/companions/companions.h"
#include "bucket/s3_process.h"
#include "cli/client/exchange_client.h"
#include "cli/client/locate.h"
#include "cli/gateway/gateway_switch.h"
#include "cli/gateway/web_password.h"
#include "cli/status/bucket_facts.h"
#include "cli/term/output.h"
#include "codec/reach_protocol.h"
#include "config/conf.h"
#include "os/field.h"
#include "os/program.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#define LOOK_EVERY_MS 50
#define LOOKS_MAX 120 /* A daemon tries to connect to peerfs-reach at least every five seconds. */

int companions_lock(const struct paths *p)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/" COMPANIONS_LOCK_FILE, p->data);
	const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	(void)TEMP_FAILURE_RETRY(flock(fd, LOCK_EX));
	return fd;
}

/* The result is valid until the next call. */
static const char *reach_directory(const struct paths *p)
{
	static char dir[PATHS_MAX + 16];

	(void)snprintf(dir, sizeof(dir), "%s/" REACH_DIRECTORY, p->data);
	return dir;
}

/* While the configuration is invalid, nothing changes. */
static bool is_reach_needed(const struct paths *p)
{
	char why[CONF_WHY];
	struct conf conf = {0};

	if (conf_load(p->config, &conf, why, sizeof(why)))
		return companion_is_running(reach_directory(p));
	const bool is_needed = conf.dht == CONF_YES;

	conf_free(&conf);
	return is_needed;
}

static bool add_bucket(void *list, const struct located *folder)
{
	char dir[PATHS_MAX];

	if (bucket_facts_locate(folder->name, dir))
		field_set(list, folder->name, json_string_nocheck(dir));
	return false;
}

bool companions_is_bucket(const char *name)
{
	return name[0] && name[0] != '/';
}

json_t *companions_list(const struct paths *p)
{
	json_t *list = json_object();

	(void)locate_each(add_bucket, list);
	if (is_reach_needed(p))
		field_set(list, COMPANIONS_REACH, json_string_nocheck(reach_directory(p)));
	if (gateway_switch_is_on())
		field_set(list, COMPANIONS_GATEWAY,
			  json_string_nocheck(gateway_switch_directory(p)));
	if (exchange_place_is_needed(p))
		field_set(list, COMPANIONS_EXCHANGE,
			  json_string_nocheck(exchange_place_process_directory(p)));
	return list;
}

static bool start_reach(const char *dir, bool is_quiet)
{
	char path[PATHS_MAX];
	char why[COMPANION_WHY] = "the program " REACH_PROGRAM " is not installed. Install the "
				  "package " REACH_PROGRAM ", and run: peerfs daemon start";

	if (program_find(REACH_PROGRAM, path) && !companion_start(path, dir, why))
		return true;
	if (!is_quiet)
		output_warn("cannot find computers away from home: %s", why);
	return false;
}

static bool start_s3(const char *folder, const char *dir, bool is_quiet)
{
	char why[S3_PROCESS_WHY];

	if (!s3_process_start(dir, why)) {
		json_decref(locate_ask_daemon("bucket_retry"));
		return true;
	}
	if (!is_quiet)
		output_warn("\"%s\" cannot reach its bucket: %s", folder, why);
	return false;
}

static bool start_gateway(const struct paths *p, bool is_quiet)
{
	if (gateway_switch_start(p))
		return true;
	if (!is_quiet)
		output_warn("the gateway has not started. For the reason, run: peerfs log");
	return false;
}

static bool start_exchange(const struct paths *p, bool is_quiet)
{
	if (exchange_client_start(p))
		return true;
	if (!is_quiet)
		output_warn(EXCHANGE_NAME " has not started. For the reason, run: peerfs log");
	return false;
}

static void stop_exchange(const struct paths *p)
{
	char why[COMPANION_WHY];

	if (companion_stop(EXCHANGE_NAME, exchange_place_process_directory(p), why))
		output_warn("%s", why);
}

static bool start(const struct paths *p, const char *name, const char *dir, bool is_quiet)
{
	if (strcmp(name, COMPANIONS_REACH) == 0)
		return start_reach(dir, is_quiet);
	if (strcmp(name, COMPANIONS_GATEWAY) == 0)
		return start_gateway(p, is_quiet);
	if (strcmp(name, COMPANIONS_EXCHANGE) == 0)
		return start_exchange(p, is_quiet);
	return start_s3(name, dir, is_quiet);
}

static void stop_reach(const struct paths *p)
{
	char why[COMPANION_WHY];

	if (companion_stop(REACH_PROGRAM, reach_directory(p), why))
		output_warn("%s", why);
}

void companions_update(const struct paths *p, json_t *failed)
{
	json_auto_t *list = companions_list(p);
	const char *name;
	json_t *entry;

	web_password_note_upgrade(); /* This may be a new release's first round. */
	if (!json_object_get(list, COMPANIONS_REACH))
		stop_reach(p);
	json_object_foreach(list, name, entry)
	{
		const char *dir = json_string_value(entry);
		const bool is_quiet = field_flag(failed, name);

		if (companion_is_running(dir))
			continue;
		const bool has_started = start(p, name, dir, is_quiet);

		(void)json_object_set(failed, name, json_boolean(!has_started));
	}
}

static bool stop_s3(void *arg, const struct located *folder)
{
	char dir[PATHS_MAX], why[S3_PROCESS_WHY];

	(void)arg;
	if (bucket_facts_locate(folder->name, dir) && s3_process_stop(dir, why))
		output_warn("%s", why);
	return false;
}

void companions_stop(const struct paths *p)
{
	(void)locate_each(stop_s3, NULL);
	stop_reach(p);
	(void)gateway_switch_stop(p);
	stop_exchange(p);
}

void companions_announce(const struct paths *p)
{
	json_auto_t *buckets = json_object();

	(void)locate_each(add_bucket, buckets);
	if (json_object_size(buckets))
		json_decref(locate_ask_daemon("bucket_retry"));
	for (unsigned k = 0; k < LOOKS_MAX && companion_is_running(reach_directory(p)); k++) {
		json_auto_t *answer = locate_ask_daemon("dht");

		if (!field_is(json_object_get(answer, "dht"), "state", "no_program"))
			return;
		(void)poll(NULL, 0, LOOK_EVERY_MS);
	}
}
