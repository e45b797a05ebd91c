// SPDX-License-Identifier: MIT
/* bucket_programs.c - see bucket_programs.h */
#include "cli/bucket/bucket_programs.h"
#include "bucket/s3_process.h"
#include "cli/bucket/reach_program.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/status/bucket_facts.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/file.h>

static bool add_if_set(void *list, const struct located *folder)
{
	char dir[PATHS_MAX];

	if (bucket_facts_locate(folder->name, dir))
		field_set(list, folder->name, json_string_nocheck(dir));
	return false;
}

json_t *bucket_programs_list(void)
{
	json_t *list = json_object();

	(void)locate_each(add_if_set, list);
	return list;
}

int bucket_programs_lock(const struct paths *p)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/buckets.lock", p->data);
	const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	while (fd >= 0 && flock(fd, LOCK_EX) < 0 && errno == EINTR)
		continue;
	return fd;
}

bool bucket_programs_wake(const struct paths *p)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/" BUCKET_PROGRAMS_FIFO, p->data);
	auto_fd probe = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC); /* fails without a reader */

	if (probe < 0)
		return false;
	auto_fd fifo = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC); /* cannot raise SIGPIPE */

	(void)!write(fifo, "", 1);
	return true;
}

void bucket_programs_supervise(const struct paths *p)
{
	char program[] = "peerfs", family[] = "daemon", command[] = "hook", event[] = "buckets";

	if (!bucket_programs_wake(p))
		client_detach(p, (char *[]){program, family, command, event, NULL});
}

void bucket_programs_retry(void)
{
	json_decref(locate_ask_daemon("bucket_retry"));
}

static void follow_dht_setting(const struct paths *p)
{
	char why[COMPANION_WHY];

	if (!reach_program_is_wanted(p))
		reach_program_stop(p);
	else if (reach_program_start(p, why))
		output_warn("cannot find members away from home: %s", why);
	else
		reach_program_await_daemon();
}

static void apply_dht(const struct paths *p, json_t *list)
{
	(void)list;
	follow_dht_setting(p);
	bucket_programs_supervise(p);
}

static void start_each(const struct paths *p, json_t *list)
{
	char why[S3_PROCESS_WHY];
	const char *name;
	json_t *dir;

	json_object_foreach(list, name, dir)
	{
		if (s3_process_start(json_string_value(dir), why))
			output_warn("\"%s\" cannot reach its bucket: %s", name, why);
	}
	apply_dht(p, list);
	if (json_object_size(list))
		bucket_programs_retry();
}

static void stop_each(const struct paths *p, json_t *list)
{
	char why[S3_PROCESS_WHY];
	const char *name;
	json_t *dir;

	json_object_foreach(list, name, dir)
	{
		if (s3_process_stop(json_string_value(dir), why))
			output_warn("%s", why);
	}
	reach_program_stop(p);
	(void)bucket_programs_wake(p);
}

static void restart_each(const struct paths *p, json_t *list)
{
	stop_each(p, list);
	start_each(p, list);
}

static void with_lock(const struct paths *p, void (*act)(const struct paths *p, json_t *list))
{
	json_t *list = bucket_programs_list();
	const bool any = json_object_size(list) > 0;

	json_decref(list);
	if (!any && !reach_program_is_wanted(p) && !reach_program_is_running(p))
		return;
	auto_lock lock = bucket_programs_lock(p);

	list = bucket_programs_list(); /* it may have changed during the wait */
	act(p, list);
	json_decref(list);
}

void bucket_programs_start(const struct paths *p)
{
	with_lock(p, start_each);
}

void bucket_programs_stop(const struct paths *p)
{
	with_lock(p, stop_each);
}

void bucket_programs_restart(const struct paths *p)
{
	with_lock(p, restart_each);
}

void bucket_programs_apply_dht(const struct paths *p)
{
	with_lock(p, apply_dht);
}
