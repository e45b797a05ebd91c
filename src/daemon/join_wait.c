// SPDX-License-Identifier: MIT
/*
 * join_wait.c - wait for the outcome of a join, and explain why no inviter has answered
 *
 * Failed dials never end the wait, because the inviter may be about to dial this device.  Only a
 * relay can tell that the inviter is offline.  Even then, other relays and direct paths get a
 * moment.
 */
#include "daemon/join_wait.h"
#include "os/clock.h"
#include "os/nets.h"

#define JOIN_USEC UINT64_C(20000000)
#define OTHER_PATHS_USEC UINT64_C(1500000)

void join_wait_init(struct join_wait *w, bool patient)
{
	*w = (struct join_wait){.patient = patient};
	(void)pthread_mutex_init(&w->mutex, NULL);
	clock_cond_init(&w->changed);
}

void join_wait_on_joined(void *arg, enum err err, const char *text)
{
	struct join_wait *w = arg;

	(void)pthread_mutex_lock(&w->mutex);
	if (!w->done) {
		w->done = true;
		w->err = err;
		(void)snprintf(w->text, sizeof(w->text), "%s", text);
		(void)pthread_cond_broadcast(&w->changed);
	}
	(void)pthread_mutex_unlock(&w->mutex);
}

void join_wait_on_relay(void *arg, const char *addr, enum circuit_reason reason)
{
	struct join_wait *w = arg;
	const bool offline = reason == CIRCUIT_ABSENT || reason == CIRCUIT_UNANSWERED;

	(void)pthread_mutex_lock(&w->mutex);
	if (reason == CIRCUIT_GRANTED)
		w->offline_usec = 0;
	if (!w->offline_usec) {
		w->reason = reason;
		(void)snprintf(w->relay, sizeof(w->relay), "%s", addr);
		w->offline_usec = offline ? clock_usec() : 0;
	}
	(void)pthread_cond_broadcast(&w->changed);
	(void)pthread_mutex_unlock(&w->mutex);
}

enum err join_wait_run(struct join_wait *w)
{
	const uint64_t end_usec = clock_usec() + JOIN_USEC;

	(void)pthread_mutex_lock(&w->mutex);
	while (!w->done) {
		const uint64_t until = w->offline_usec && !w->patient
					       ? MIN(end_usec, w->offline_usec + OTHER_PATHS_USEC)
					       : end_usec;
		const struct timespec deadline = {(time_t)(until / 1000000),
						  (long)(until % 1000000) * 1000};

		if (clock_usec() >= until)
			break;
		(void)pthread_cond_timedwait(&w->changed, &w->mutex, &deadline);
	}
	const enum err e = w->done ? w->err : fail(ERR_TIMEDOUT);

	(void)pthread_mutex_unlock(&w->mutex);
	return e;
}

/* Return the words that follow "the relay at ADDRESS", or NULL if no relay has declined. */
static const char *describe(enum circuit_reason reason, bool patient)
{
	switch (reason) {
	case CIRCUIT_ABSENT:
	case CIRCUIT_UNANSWERED:
		return patient ? "reports that it is offline."
			       : "reports that it is offline. Start peerfs on it and join again, "
				 "or "
				 "add --wait.";
	case CIRCUIT_FORBIDDEN:
		return "does not know it as an admin. Ask an admin for a new invitation.";
	case CIRCUIT_DISABLED:
		return "has relaying turned off. Run there: peerfs config set folder.NAME.relay "
		       "yes";
	case CIRCUIT_BUSY:
		return "is too busy. Try again later.";
	case CIRCUIT_UNSUPPORTED:
		return "cannot reach it, because one of the two runs an older version. Upgrade "
		       "peerfs on both.";
	case CIRCUIT_GRANTED:
		break;
	}
	return NULL;
}

void join_wait_explain(const struct join_wait *w, const struct invitation *i, const char *own,
		       char *text, size_t size)
{
	const char *answer = describe(w->reason, w->patient);
	char address[WIRE_ADDR_MAX], advice[2 * WIRE_ADDR_MAX];

	if (answer) {
		(void)snprintf(
			text, size,
			"cannot join: no answer from the inviting device. The relay at %s %s",
			w->relay, answer);
		return;
	}
	if (nets_first_public(own, address, sizeof(address)))
		(void)snprintf(advice, sizeof(advice),
			       "let it connect to this device. Run there: peerfs peers add %s",
			       address);
	else
		(void)snprintf(
			advice, sizeof(advice),
			"the folder needs a running helper with a public address, and then a "
			"new invitation. Run there: peerfs help invite");
	(void)snprintf(text, size,
		       "cannot join: no answer from the inviting device at %s. Check that its "
		       "daemon is running, and join again. If it has another address, add --at "
		       "HOST. If it is behind a router on another network, %s",
		       i->addr, advice);
}
