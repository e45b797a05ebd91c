// SPDX-License-Identifier: MIT
/*
 * metered_stream.c - the control method "metered", by which the daemon hears from NetworkManager
 *
 * I1  There is at most one reporter.
 * I2  A report counts only while its reporter is connected, so no file waits for a dead process.
 */
#include "daemon/rpc/watch/metered_stream.h"
#include "folder/metering.h"
#include "os/field.h"
#include <stdatomic.h>

static atomic_bool has_reporter;

static void apply(struct daemon *d, bool is_metered)
{
	struct folder *f;

	if (!metering_set_network(is_metered))
		return;
	report(REPORT_DEBUG, "the connection is %s", is_metered ? "metered" : "not metered");
	for (uint32_t k = 0; (f = loop_at(d->loop, k)); k++) {
		host_review_policy(f->host);
		loop_put(d->loop, f);
	}
}

static void refuse(struct ctl *c)
{
	json_auto_t *answer =
		json_pack("{s:s, s:{s:i, s:s}}", "error", "peerfs.Failed", "parameters", "exit",
			  EXIT_REFUSED, "text", "another process already reports the connection");

	(void)!ctl_send(c, answer, -1);
}

void metered_stream_serve(struct daemon *d, const json_t *parameters, struct ctl *c)
{
	json_auto_t *done = json_pack("{s:{}}", "parameters");

	if (atomic_exchange(&has_reporter, true)) { /* I1 */
		refuse(c);
		return;
	}
	apply(d, field_flag(parameters, "metered"));
	while (!ctl_send(c, done, -1)) {
		json_auto_t *request = NULL;

		if (ctl_receive(c, -1, &request) || !field_is(request, "method", "metered"))
			break;
		apply(d, field_flag(json_object_get(request, "parameters"), "metered"));
	}
	apply(d, false); /* I2 */
	has_reporter = false;
}
