// SPDX-License-Identifier: MIT
/*
 * top.c - see top.h
 *
 * The daemon reports counters, and the rates are their differences between two samples.  Signals
 * arrive through a descriptor, so every way out passes screen_leave().
 */
#include "cli/watch/top.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "cli/watch/sample.h"
#include "cli/watch/top_view.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>

#define LIVE_TIMEOUT_MS 2000 /* keys wait this long while the daemon is stuck */
#define PATIENT_TIMEOUT_MS 30000
#define FIRST_INTERVAL_MS 250 /* so that a live screen has rates at once */

struct top {
	const struct top_options *options;
	struct screen screen;
	json_t *sample; /* the latest; NULL: see failure */
	struct sample_failure failure;
};

/* ---- samples ---- */

static const json_t *find(const json_t *list, const char *key, const json_t *like)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(list, i, entry)
	{
		if (field_is(entry, key, field_text(like, key)))
			return entry;
	}
	return NULL;
}

/* A counter that is new, or was reset by a restart, gives a rate of 0. */
static void set_rates(json_t *now, const json_t *before, uint64_t usec)
{
	static const char *const keys[][2] = {{"received_bytes", "receive_rate"},
					      {"sent_bytes", "send_rate"}};

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const uint64_t count = field_number(now, keys[i][0]);
		const uint64_t bytes = count - MIN(count, field_number(before, keys[i][0]));
		const double rate = before && usec ? (double)bytes * 1e6 / (double)usec : 0;

		field_set_signed(now, keys[i][1], (int64_t)rate);
	}
}

/* Idle members exchange a few bytes, which must not make their rows jump. */
static uint64_t busyness(const json_t *member)
{
	return (field_number(member, "receive_rate") + field_number(member, "send_rate")) / 10240;
}

static void set_member_rates(json_t *folder, const json_t *before, uint64_t usec)
{
	json_t *sorted = json_array(), *member;
	size_t i;

	json_array_foreach(json_object_get(folder, "connected"), i, member)
	{
		size_t at = json_array_size(sorted);

		set_rates(member, find(json_object_get(before, "connected"), "device", member),
			  usec);
		while (at > 0 && busyness(json_array_get(sorted, at - 1)) < busyness(member))
			at--;
		(void)json_array_insert(sorted, at, member);
	}
	field_set(folder, "connected", sorted);
}

static void take_sample(struct top *t, int timeout_ms)
{
	json_t *now = sample_take("activity", timeout_ms, &t->failure);
	json_t *folders = json_object_get(now, "folders");
	const uint64_t usec =
		field_number(now, "clock_usec") - field_number(t->sample, "clock_usec");

	for (size_t i = json_array_size(folders); i-- > 0;) {
		json_t *folder = json_array_get(folders, i);
		const json_t *before = find(json_object_get(t->sample, "folders"), "name", folder);

		set_rates(folder, before, usec);
		set_member_rates(folder, before, usec);
		if (t->options->folder && !field_is(folder, "name", t->options->folder))
			(void)json_array_remove(folders, i);
	}
	json_decref(t->sample);
	t->sample = now;
}

/* Take a sample outside the live screen.  A daemon that is slow may only be busy. */
static void await_sample(struct top *t)
{
	json_t *before = json_incref(t->sample);

	take_sample(t, LIVE_TIMEOUT_MS);
	if (!t->failure.timed_out) {
		json_decref(before);
		return;
	}
	output_warn("the daemon is not answering; waiting up to %d seconds",
		    PATIENT_TIMEOUT_MS / 1000);
	t->sample = before;
	take_sample(t, PATIENT_TIMEOUT_MS);
}

/* Report why there is no sample of the folder that was asked for. */
static enum exits check_sample(const struct top *t)
{
	if (!t->sample)
		return client_fail(t->failure.code, "%s", t->failure.text);
	if (t->options->folder && !json_array_size(json_object_get(t->sample, "folders")))
		return client_fail(EXIT_NO_SUCH,
				   "the daemon has not opened a folder \"%s\". Run: peerfs status",
				   t->options->folder);
	return EXIT_DONE;
}

static void draw(struct top *t)
{
	screen_begin(&t->screen);
	if (t->sample)
		top_view_draw(&t->screen, t->sample);
	else
		screen_line(&t->screen, COLOUR_RED, "%s (q quits)", t->failure.text);
	screen_end(&t->screen);
}

static enum exits print_once(struct top *t)
{
	(void)poll(NULL, 0, t->options->interval_ms);
	await_sample(t);
	const enum exits x = check_sample(t);

	(void)json_object_del(t->sample, "clock_usec");
	if (!x && output_is_json())
		output_document(t->sample);
	else if (!x)
		draw(t);
	return x;
}

/* ---- the live screen ---- */

/* Act on the next signal.  Returns false if it ends the command. */
static bool handle_signal(struct top *t, int fd)
{
	struct signalfd_siginfo info;

	if (read(fd, &info, sizeof(info)) != sizeof(info))
		return true;
	if (info.ssi_signo == SIGTSTP) {
		screen_leave(&t->screen);
		(void)raise(SIGSTOP);
		screen_enter(&t->screen);
	}
	return info.ssi_signo == SIGTSTP || info.ssi_signo == SIGWINCH;
}

/* Read the keys.  Returns false if one of them, or the loss of the terminal, ends the command. */
static bool handle_keys(void)
{
	char keys[64];
	const ssize_t n = read(STDIN_FILENO, keys, sizeof(keys));

	return n > 0 && !memchr(keys, 'q', (size_t)n) && !memchr(keys, 'Q', (size_t)n);
}

static void follow(struct top *t, int signals)
{
	struct pollfd p[] = {{.fd = signals, .events = POLLIN},
			     {.fd = isatty(STDIN_FILENO) ? STDIN_FILENO : -1, .events = POLLIN}};
	uint64_t due_ms = clock_usec() / 1000 + FIRST_INTERVAL_MS;

	for (;;) {
		draw(t);
		const uint64_t now_ms = clock_usec() / 1000;
		const int ready = poll(p, ARRAY_LEN(p), (int)(due_ms - MIN(due_ms, now_ms)));

		if (ready > 0 && ((p[0].revents && !handle_signal(t, signals)) ||
				  (p[1].revents && !handle_keys())))
			return;
		if (clock_usec() / 1000 < due_ms)
			continue;
		take_sample(t, LIVE_TIMEOUT_MS);
		due_ms = clock_usec() / 1000 + (uint64_t)t->options->interval_ms;
	}
}

static enum exits show_live(struct top *t)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGWINCH};
	static char frame[1 << 16]; /* one write for each frame avoids flicker */
	sigset_t set;

	(void)sigemptyset(&set);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		(void)sigaddset(&set, numbers[i]);
	auto_fd signals = signalfd(-1, &set, SFD_CLOEXEC);

	if (signals < 0)
		return client_fail(EXIT_FAILED, "cannot receive signals: %s", strerror(errno));
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	(void)setvbuf(stdout, frame, _IOFBF, sizeof(frame));
	screen_enter(&t->screen);
	follow(t, signals);
	screen_leave(&t->screen);
	return EXIT_DONE;
}

enum exits top_run(const struct top_options *options)
{
	const bool is_live = !options->once && !output_is_json() && terminal_is_smart(stdout);
	struct top t = {.options = options};

	await_sample(&t);
	enum exits x = check_sample(&t);

	if (!x)
		x = is_live ? show_live(&t) : print_once(&t);
	json_decref(t.sample);
	return x;
}
