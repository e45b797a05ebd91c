// SPDX-License-Identifier: MIT
/* dialog.c - a command's connection to the dialog of "peerfs web": see dialog.h */
#include "cli/term/dialog.h"
#include "base/cleanup.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

static int channel = -1;
static json_t *shown;
static uint64_t questions;

bool dialog_open(void)
{
	int type = 0;

	assert(!dialog_is_open());
	(void)getsockopt(STDERR_FILENO, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof(type)});
	if (type != SOCK_SEQPACKET)
		return false;
	channel = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
	if (channel < 0 || dup2(STDOUT_FILENO, STDERR_FILENO) < 0)
		return false;
	/* An entry of the current directory could take the place of a folder's name.  No folder can
	 * be mounted in this one. */
	if (chdir("/proc") < 0)
		return false;
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	shown = json_object();
	return true;
}

bool dialog_is_open(void)
{
	return channel >= 0;
}

/* Replace or remove one part of the dialog.  Returns true if the server will see that. */
static bool show(const char *part, json_t *take_value, int flags)
{
	assert(dialog_is_open());
	(void)json_object_del(shown, part);
	field_set(shown, part, take_value);
	auto_free char *packet = json_dumps(shown, JSON_COMPACT);

	if (!packet || strlen(packet) > DIALOG_PACKET_MAX)
		return false;
	return TEMP_FAILURE_RETRY(send(channel, packet, strlen(packet), flags | MSG_NOSIGNAL)) > 0;
}

void dialog_show_code(const char *caption, const char *words)
{
	json_t *code = NULL;

	if (words)
		code = json_pack("{s:o, s:s}", "caption", output_text(caption), "words", words);
	(void)show("code", code, 0);
}

bool dialog_show_invitation(const char *text, json_t *folders)
{
	return show("invitation", json_pack("{s:s, s:O}", "text", text, "folders", folders), 0);
}

void dialog_show_progress(const char *line, double fraction)
{
	(void)json_object_del(shown, "fraction");
	if (fraction >= 0)
		field_set(shown, "fraction", json_real(fraction));
	/* The server reads only while a page is open. */
	(void)show("progress", json_string(line), MSG_DONTWAIT);
}

const char *dialog_advice(const char *advice)
{
	return dialog_is_open() ? "" : advice;
}

[[noreturn]] static void hang_up(void)
{
	output_warn("stopped, because the page cannot answer");
	_exit(EXIT_FAILED);
}

int dialog_ask(json_t *take_question)
{
	assert(!json_object_get(shown, "question"));
	(void)fflush(stdout);
	field_set_number(take_question, "number", ++questions);
	if (!take_question || !show("question", take_question, 0))
		hang_up();
	(void)json_object_del(shown, "question");
	return channel;
}

void dialog_read_answer(char *ret, size_t size)
{
	assert(questions > 0);
	const ssize_t len = TEMP_FAILURE_RETRY(recv(channel, ret, size, 0));

	if (len <= 0 || (size_t)len == size)
		hang_up();
	ret[len] = 0;
}
