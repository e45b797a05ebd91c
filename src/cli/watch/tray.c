// SPDX-License-Identifier: MIT
/*
 * tray.c - see tray.h
 *
 * The program gets one line of JSON for each change: "state", "text", "paused" and "folders", each
 * with "name", "text" and "mount".  It answers a click with one byte, and ends with its input.
 *
 * I1  The tick returns only after the verdict has been "ready" for TICK_DELAY_MS, so that it does
 *     not flicker between two saves.  It is removed at once.
 * I2  A program that does not read is ended, because its icon would be outdated.
 * I3  The program shows the tick for only a few seconds after a line, so that the tick also goes if
 *     this process hangs.  The line is repeated after each answer of the daemon.
 */
#include "cli/watch/tray.h"
#include "base/cleanup.h"
#include "cli/status/digest.h"
#include "cli/status/show_ready.h"
#include "cli/watch/desktop.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/program.h"
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#define TICK_DELAY_MS 3000

static bool has_session_bus(void)
{
	const char *directory = getenv("XDG_RUNTIME_DIR");
	char path[PATHS_MAX];

	if (getenv("DBUS_SESSION_BUS_ADDRESS"))
		return true;
	if (!directory)
		return false;
	(void)snprintf(path, sizeof(path), "%s/bus", directory);
	return access(path, F_OK) == 0;
}

static void start(struct tray *t)
{
	char program[PATHS_MAX];
	int ends[2];

	assert(t->fd < 0);
	if (!has_session_bus() || !program_find("peerfs-tray", program))
		return;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return;
	t->child = program_start((const char *[]){program, NULL},
				 (int[]){ends[1], ends[1], STDERR_FILENO}, NULL);
	(void)close(ends[1]);
	if (t->child < 0)
		(void)close(ends[0]);
	else
		t->fd = ends[0];
}

static void stop(struct tray *t)
{
	if (t->fd < 0)
		return;
	(void)close(t->fd);
	(void)kill(t->child, SIGKILL);
	(void)program_wait(t->child);
	json_decref(t->shown);
	t->shown = NULL;
	t->fd = -1;
}

bool tray_enable(struct tray *t, bool is_enabled)
{
	if (is_enabled == t->is_enabled)
		return false;
	t->is_enabled = is_enabled;
	if (is_enabled)
		start(t);
	else
		stop(t);
	return t->fd >= 0;
}

static json_t *line_of(const json_t *status)
{
	json_t *line = json_deep_copy(json_object_get(status, "ready")), *entries = json_array();
	json_auto_t *folders = json_array();
	const json_t *folder;
	bool is_paused = false;
	size_t i;

	(void)json_array_extend(folders, json_object_get(status, "unopened"));
	(void)json_array_extend(folders, json_object_get(status, "folders"));
	digest_sort_folders(folders);
	json_array_foreach(folders, i, folder)
	{
		is_paused |= field_flag(folder, "paused");
		(void)json_array_append_new(
			entries,
			json_pack("{s:s, s:s, s:s}", "name", field_text(folder, "name"), "text",
				  field_text(json_object_get(folder, "ready"), "text"), "mount",
				  field_text(folder, "mount")));
	}
	field_set(line, "folders", entries);
	field_set_flag(line, "paused", is_paused);
	return line;
}

void tray_update(struct tray *t, const json_t *status)
{
	if (!field_is(t->wanted, "state", "ready")) /* I1 */
		t->tick_ms = clock_usec() / 1000 + TICK_DELAY_MS;
	json_decref(t->wanted);
	t->wanted = status ? line_of(status) : show_ready_without_daemon();
	tray_renew(t);
}

void tray_renew(struct tray *t)
{
	t->repeats = field_is(t->shown, "state", "ready"); /* I3 */
}

bool tray_has_state(const struct tray *t, const char *state)
{
	return t->fd >= 0 && field_is(t->wanted, "state", state);
}

static void read_action(struct tray *t)
{
	char action;
	const ssize_t got = recv(t->fd, &action, 1, MSG_DONTWAIT);

	if (got < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (got <= 0)
		stop(t);
	else if (action == 'o')
		desktop_run(NULL);
	else if (action == 'p')
		desktop_run("pause");
	else if (action == 'r')
		desktop_run("resume");
}

static void write_line(struct tray *t)
{
	auto_free char *text = json_dumps(t->wanted, JSON_COMPACT);

	if (!text) {
		stop(t);
		return;
	}
	const size_t len = strlen(text) + 1;

	text[len - 1] = '\n';
	json_decref(t->shown);
	t->shown = json_incref(t->wanted);
	t->repeats = false;
	if (send(t->fd, text, len, MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)len) /* I2 */
		stop(t);
}

int tray_work(struct tray *t)
{
	const uint64_t now_ms = clock_usec() / 1000;

	if (t->fd >= 0)
		read_action(t);
	if (t->fd < 0 || !t->wanted)
		return -1;
	if (!t->repeats && json_equal(t->wanted, t->shown))
		return -1;
	if (t->shown && tray_has_state(t, "ready") && now_ms < t->tick_ms) /* I1 */
		return (int)(t->tick_ms - now_ms);
	write_line(t);
	return -1;
}

void tray_fini(struct tray *t)
{
	stop(t);
	json_decref(t->wanted);
}
