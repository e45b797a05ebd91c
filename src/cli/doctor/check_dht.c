// SPDX-License-Identifier: MIT
/* check_dht.c - see check_dht.h */
#include "cli/doctor/check_dht.h"
#include "cli/client/client.h"
#include "cli/status/dht_notes.h"
#include "os/clock.h"
#include "os/field.h"
#include <poll.h>

#define LOOK_EVERY_MS 100

/* In the order of the test.  Each text names what has worked before the step. */
static const struct step {
	const char *id, *text, *detail;
} steps[] = {
	{"contact", "no DHT node answers",
	 "This network may have a login page, or block UDP or BitTorrent."},
	{"address", "DHT nodes answer, but do not agree on this computer's outside address",
	 "This network may have several outside addresses, or too few nodes answer."},
	{"write", "DHT nodes answer, but none stores a record",
	 "A firewall may drop large UDP packets, or the nodes limit this address."},
	{"read", "DHT nodes store a record, but it cannot be found again",
	 "Too few nodes answer. Try again later, or on another network."},
};

static bool is_test_running(const json_t *dht, uint64_t id)
{
	const json_t *test = json_object_get(dht, "test");

	if (!dht_notes_is_running(dht))
		return false;
	if (field_number(test, "id") < id) /* A later test takes the place of this one. */
		return true;
	return !field_flag(test, "failed") && !field_is(test, "step", "passed");
}

/* Return a new object "dht" with the result, or NULL if the daemon does not answer. */
static json_t *run_test(const struct paths *p)
{
	const uint64_t deadline = clock_usec() + CHECK_DHT_MS * UINT64_C(1000);
	struct ctl daemon;

	if (ctl_connect(p->socket, &daemon))
		return NULL;
	json_auto_t *answer = client_peek(&daemon, "dht", json_pack("{s:b}", "test", true));
	const uint64_t id = field_number(answer, "started");

	while (is_test_running(json_object_get(answer, "dht"), id) && clock_usec() < deadline) {
		(void)poll(NULL, 0, LOOK_EVERY_MS); /* A waiting request would delay a stop. */
		json_decref(answer);
		answer = client_peek(&daemon, "dht", NULL);
	}
	ctl_close(&daemon);
	return json_incref(json_object_get(answer, "dht"));
}

static void report_failure(struct check *c, const json_t *test)
{
	const struct step *step = steps;

	for (size_t k = 0; k < ARRAY_LEN(steps); k++)
		if (field_is(test, "step", steps[k].id))
			step = &steps[k];
	json_t *p = problem_add(c->problems, PROBLEM_DHT_BLOCKED,
				"cannot find computers away from home: %s", step->text);

	problem_explain(p, "%s", step->detail);
	problem_fix(p, "To test it again", "peerfs doctor");
}

void check_dht(struct check *c)
{
	if (c->inputs->conf.dht != CONF_YES)
		return;
	json_auto_t *dht = c->inputs->status ? run_test(&c->inputs->paths) : NULL;
	const json_t *test = json_object_get(dht, "test");

	if (!dht || field_is(dht, "state", "off")) {
		check_skip(c, "the DHT was not tested, because no daemon is using it");
		return;
	}
	if (field_is(test, "step", "passed") && !field_flag(dht, "wrong_clock")) {
		check_ok(
			c,
			"DHT nodes answer, see this computer at %s%s, store a record and return it",
			field_text(dht, "address"),
			field_is(dht, "nat", "symmetric") ? " behind a symmetric NAT" : "");
		return;
	}
	if (!dht_notes_check_program(c->problems, dht) && !dht_notes_check_device(c->problems, dht))
		report_failure(c, test);
	problem_make_warning(json_array_get(c->problems, 0));
}
