// SPDX-License-Identifier: MIT
/* web_job.c - commands that run for long, or ask a question: see web_job.h */
#include "cli/web/web_job.h"
#include "os/fdio.h"
#include "os/field.h"
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

static struct job {
	uint64_t number; /* 0: the slot was never used */
	pid_t child; /* 0 once it has ended */
	int code;
	int input, output;
	bool asks;
} jobs[8];
static uint64_t last_number;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void reap(struct job *job, bool cancels)
{
	int status = 0;

	if (job->child && cancels)
		(void)kill(job->child, SIGTERM);
	/* The next invitation needs the port of this one. */
	if (!job->child || waitpid(job->child, &status, cancels && job->asks ? 0 : WNOHANG) <= 0)
		return;
	job->code = WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILED;
	job->child = 0;
}

/* Return the slot of the oldest job that has ended, or NULL. */
static struct job *reap_all(bool cancels_question)
{
	struct job *oldest = NULL;

	for (struct job *job = jobs; job < jobs + ARRAY_LEN(jobs); job++) {
		reap(job, cancels_question && job->asks);
		if (!job->child && (!oldest || job->number < oldest->number))
			oldest = job;
	}
	return oldest;
}

static void send_input(const struct job *job, const char *text)
{
	(void)send(job->input, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
	(void)shutdown(job->input, SHUT_WR);
}

/* Returns 0 or an errno. */
static int start(struct job *job, const json_t *arguments, const char *input)
{
	auto_fd errors = memfd_create("errors", MFD_CLOEXEC); /* the output has them too */
	int ends[2];

	if (errors < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return errno;
	auto_fd other_end = ends[1];

	if (job->number) {
		fdio_cleanup(&job->input);
		fdio_cleanup(&job->output);
	}
	*job = (struct job){.number = ++last_number,
			    .input = ends[0],
			    .output = memfd_create("output", MFD_CLOEXEC),
			    .asks = !input};
	if (job->output < 0)
		return errno;
	if (input)
		send_input(job, input);
	return web_backend_spawn_self(arguments, (int[]){other_end, job->output, errors},
				      &job->child);
}

json_t *web_job_start(const json_t *arguments, const char *input)
{
	(void)pthread_mutex_lock(&lock);
	struct job *job = reap_all(!input);
	const int error = job ? start(job, arguments, input) : EAGAIN;
	const uint64_t number = last_number;

	(void)pthread_mutex_unlock(&lock);
	return error ? web_backend_error(EXIT_FAILED, "cannot run peerfs: %s", strerror(error))
		     : json_pack("{s:I}", "job", (json_int_t)number);
}

static json_t *poll_job(struct job *job, const json_t *request)
{
	reap(job, field_flag(request, "cancel"));
	json_t *printed = web_backend_printed(job->output);

	/* An answer counts only after the question. */
	if (json_object_get(request, "answer") && json_object_get(printed, "fingerprint"))
		send_input(job, field_flag(request, "answer") ? "y\n" : "n\n");
	return json_pack("{s:o, s:o*}", "printed", printed, "exit",
			 job->child ? NULL : json_integer(job->code));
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
	(void)reap_all(true);
	(void)pthread_mutex_unlock(&lock);
}
