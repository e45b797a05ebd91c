// SPDX-License-Identifier: MIT
/* sample.c - see sample.h */
#include "cli/watch/sample.h"
#include "os/ctl.h"
#include "os/field.h"
#include "os/paths.h"

static json_t *failed(struct sample_failure *ret, enum exits code, const char *text)
{
	ret->code = code;
	(void)snprintf(ret->text, sizeof(ret->text), "%s", text);
	return NULL;
}

json_t *sample_take(const char *method, int timeout_ms, struct sample_failure *ret_failure)
{
	json_t *answer = NULL;
	struct paths p;
	struct ctl c;

	*ret_failure = (struct sample_failure){.code = EXIT_USAGE};
	if (paths_find(&p, ret_failure->text, sizeof(ret_failure->text)))
		return NULL;
	enum err e = ctl_connect_within(p.socket, timeout_ms, &c);

	if (e == ERR_CLOSED)
		return failed(ret_failure, EXIT_NO_DAEMON,
			      "the daemon is not running. Run: peerfs daemon start");
	if (!e) {
		e = ctl_request(&c, method, NULL, -1);
		e = e ? e : ctl_receive(&c, timeout_ms, &answer);
		ctl_close(&c);
	}
	ret_failure->timed_out = e == ERR_TIMEDOUT;
	if (e)
		return failed(ret_failure, EXIT_NO_DAEMON,
			      "the daemon is not answering. Run: peerfs doctor");
	json_t *result = json_object_get(answer, "parameters");

	if (json_object_get(answer, "error") || !result)
		result = failed(ret_failure, (enum exits)MAX(field_number(result, "exit"), 1U),
				field_text(result, "text"));
	json_incref(result);
	json_decref(answer);
	return result;
}
