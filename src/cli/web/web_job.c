// SPDX-License-Identifier: MIT
/*
 * web_job.c - commands that run for long, or ask a question: see web_job.h
 *
 * A job belongs to the server, so any tab can continue it, also after a reload.
 *
 * I1  Only a person answers.  Without a page, the question waits.
 * I2  An answer counts once, and only for the question that the page has shown.
 */
#include "cli/web/web_job.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/members/qr.h"
#include "cli/term/dialog.h"
#include "cli/web/web_text.h"
#include "os/fdio.h"
#include "os/field.h"
#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

static struct job {
	uint64_t number; /* 0: the slot is free */
	json_t *arguments;
	pid_t child; /* 0 once it has ended */
	int code;
	int input, output;
	bool is_cancelled;
	json_t *title;
	int channel;
	json_t *shown; /* the command's last packet */
	uint64_t answered_at; /* the size of the output at the last answer */
	bool is_end_seen;
} jobs[16];
static uint64_t last_number;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static bool is_command(const json_t *arguments, const char *names)
{
	assert(json_array_size(arguments) > 0);
	return text_is_one_of(bytes_text(json_string_value(json_array_get(arguments, 0))), names);
}

static void reap(struct job *job, int flags)
{
	int status = 0;

	if (!job->child || waitpid(job->child, &status, flags) <= 0)
		return;
	job->code = WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILED;
	job->child = 0;
}

static void cancel(struct job *job)
{
	if (!job->child)
		return;
	(void)kill(job->child, SIGTERM);
	job->is_cancelled = true;
	if (is_command(job->arguments, "invite")) /* The next invitation needs its port. */
		reap(job, 0);
}

static void cancel_all(const char *commands)
{
	for (struct job *job = jobs; job < jobs + ARRAY_LEN(jobs); job++)
		if (job->child && is_command(job->arguments, commands))
			cancel(job);
}

/* ---- starting ---- */

static void release(struct job *job)
{
	assert(!job->child);
	if (!job->number)
		return;
	fdio_cleanup(&job->input);
	fdio_cleanup(&job->output);
	fdio_cleanup(&job->channel);
	json_decref(job->arguments);
	json_decref(job->title);
	json_decref(job->shown);
	*job = (struct job){0};
}

/* Return the slot of the oldest job that has ended, or NULL. */
static struct job *reap_all(void)
{
	struct job *oldest = NULL;

	for (struct job *job = jobs; job < jobs + ARRAY_LEN(jobs); job++) {
		reap(job, WNOHANG);
		if (!job->child && (!oldest || job->number < oldest->number))
			oldest = job;
	}
	return oldest;
}

static const struct job *find_running(const json_t *arguments)
{
	for (const struct job *job = jobs; job < jobs + ARRAY_LEN(jobs); job++) {
		if (!job->child || job->is_cancelled)
			continue;
		if (json_equal(job->arguments, arguments))
			return job;
	}
	return NULL;
}

static void send_input(const struct job *job, const char *text)
{
	(void)send(job->input, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
	(void)shutdown(job->input, SHUT_WR);
}

/* Create a pair of sockets.  Returns the command's end, or -1. */
static int connect_pair(int type, int *ret_own)
{
	int ends[2];

	if (socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, ends) < 0)
		return -1;
	*ret_own = ends[0];
	return ends[1];
}

/* Returns 0 or an errno. */
static int spawn(struct job *job, const char *input)
{
	json_auto_t *words = json_pack("[s]", DIALOG_OPTION);
	auto_fd their_input = connect_pair(SOCK_STREAM, &job->input);
	auto_fd errors = connect_pair(SOCK_SEQPACKET, &job->channel);

	job->output = memfd_create("output", MFD_CLOEXEC);
	if (their_input < 0 || errors < 0 || job->output < 0)
		return errno;
	if (json_array_extend(words, job->arguments) < 0)
		return ENOMEM;
	send_input(job, input);
	return web_backend_spawn_self(words, (int[]){their_input, job->output, errors},
				      &job->child);
}

static json_t *start(const json_t *arguments, const char *input, const char *title)
{
	if (is_command(arguments, "invite"))
		cancel_all("invite");
	struct job *job = reap_all();
	const struct job *twin = !input[0] ? find_running(arguments) : NULL;

	if (twin)
		return json_pack("{s:I}", "job", (json_int_t)twin->number);
	if (!job)
		return web_backend_error(EXIT_FAILED,
					 "too many commands are running. Finish or cancel one.");
	release(job);
	*job = (struct job){.number = ++last_number,
			    .arguments = json_deep_copy(arguments),
			    .title = json_string(title),
			    .input = -1,
			    .channel = -1};
	const int error = spawn(job, input);

	if (!error)
		return json_pack("{s:I}", "job", (json_int_t)job->number);
	release(job);
	return web_backend_error(EXIT_FAILED, "cannot run peerfs: %s", strerror(error));
}

json_t *web_job_start_dialog(const json_t *arguments, const char *input, const char *title)
{
	assert(input && title);
	(void)pthread_mutex_lock(&lock);
	json_t *result = start(arguments, input, title);

	(void)pthread_mutex_unlock(&lock);
	return result;
}

/* ---- dialogs ---- */

static void receive_packets(struct job *job)
{
	static char packet[DIALOG_PACKET_MAX]; /* under the lock */

	assert(job->title);
	for (ssize_t len; (len = recv(job->channel, packet, sizeof(packet), MSG_DONTWAIT)) > 0;) {
		json_decref(job->shown);
		job->shown = json_loadb(packet, (size_t)len, 0, NULL);
	}
	if (job->child && !job->is_cancelled)
		return;
	json_t *invitation =
		job->is_cancelled ? NULL : json_incref(json_object_get(job->shown, "invitation"));

	(void)json_object_clear(job->shown);
	field_set(job->shown, "invitation", invitation);
}

static void pass_answer(struct job *job, const json_t *request)
{
	const json_t *question = json_object_get(job->shown, "question");
	const json_t *answer = json_object_get(request, "answer");
	auto_free char *typed = web_text_from_hex(answer);
	const char *text = NULL;

	if (!question)
		return;
	if (field_number(request, "question") != field_number(question, "number")) /* I2 */
		return;
	if (json_object_get(question, "input"))
		text = typed;
	else if (json_is_boolean(answer))
		text = json_is_true(answer) ? "y" : "n";
	if (!text || !text[0]) /* I1 */
		return;
	(void)!fdio_size(job->output, &job->answered_at);
	if (send(job->channel, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT) > 0)
		(void)json_object_del(job->shown, "question");
}

/* Return the lines of the output from an offset, up to an end. */
static json_t *output_lines(const struct job *job, uint64_t offset, uint64_t end)
{
	const size_t size = (size_t)MIN(end - offset, (uint64_t)WEB_BACKEND_READ_MAX);
	const struct bytes prefix = bytes_text("peerfs: ");
	char *text = malloc(WEB_BACKEND_READ_MAX);
	struct bytes rest = {(const uint8_t *)text, 0}, line;
	json_t *lines = json_array();

	if (text && fdio_read_some(job->output, text, size, offset, &rest.len))
		rest.len = 0;
	while (text_next_line(&rest, &line)) {
		const bool is_warning = bytes_prefix(line, prefix);

		if (is_warning)
			line = text_after(line, prefix.len);
		(void)json_array_append_new(
			lines, json_pack("{s:o, s:b}", "text",
					 json_stringn_nocheck((const char *)line.at, line.len),
					 "warning", is_warning));
	}
	free(text);
	return lines;
}

static json_t *poll_dialog(struct job *job, const json_t *request)
{
	receive_packets(job);
	pass_answer(job, request);
	json_t *state = job->shown ? json_deep_copy(job->shown) : json_object();
	json_t *invitation = json_object_get(state, "invitation");

	if (invitation)
		field_set(invitation, "qr", qr_rows(field_text(invitation, "text")));
	field_set(state, "output", output_lines(job, job->answered_at, UINT64_MAX));
	if (!job->child)
		field_set(state, "earlier", output_lines(job, 0, job->answered_at));
	field_set_flag(state, "cancelled", job->is_cancelled);
	job->is_end_seen = !job->child;
	return state;
}

static const char *state_of(struct job *job)
{
	receive_packets(job);
	if (!job->child)
		return job->code ? "failed" : "done";
	return json_object_get(job->shown, "question") ? "asking" : "running";
}

json_t *web_job_list(void)
{
	json_t *list = json_array();

	(void)pthread_mutex_lock(&lock);
	(void)reap_all();
	for (struct job *job = jobs; job < jobs + ARRAY_LEN(jobs); job++) {
		if (!job->number)
			continue;
		if (job->is_end_seen || job->is_cancelled)
			continue;
		(void)json_array_append_new(
			list, json_pack("{s:I, s:s, s:s}", "job", (json_int_t)job->number, "title",
					json_string_value(job->title), "state", state_of(job)));
	}
	(void)pthread_mutex_unlock(&lock);
	return list;
}

/* ---- polling and stopping ---- */

static json_t *poll_job(struct job *job, const json_t *request)
{
	reap(job, WNOHANG);
	if (field_flag(request, "cancel"))
		cancel(job);
	json_t *state = poll_dialog(job, request);

	if (!job->child)
		field_set_signed(state, "exit", job->code);
	return state;
}

json_t *web_job_poll(const json_t *request)
{
	json_t *answer = NULL;

	(void)pthread_mutex_lock(&lock);
	for (size_t i = 0; i < ARRAY_LEN(jobs); i++)
		if (jobs[i].number && jobs[i].number == field_number(request, "job"))
			answer = poll_job(&jobs[i], request);
	(void)pthread_mutex_unlock(&lock);
	return answer ? answer : web_backend_error(EXIT_NO_SUCH, "there is no such job");
}

void web_job_stop(void)
{
	(void)pthread_mutex_lock(&lock);
	cancel_all("invite wait bucket");
	(void)pthread_mutex_unlock(&lock);
}
