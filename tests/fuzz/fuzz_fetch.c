// SPDX-License-Identifier: MIT
/*
 * fuzz_fetch.c - peers report and answer anything, in any order, while a device fetches blocks
 *
 * Each pair of input bytes is one operation.  One distant peer is honest and has every block.  No
 * read may fail, and after the input all reads must end within their timeout.
 */
#include "replica/transfer/fetch.h"

#define PEERS 6
#define BLOCKS 8
#define TIMEOUT_USEC UINT64_C(20000000)

enum { AUTHOR = 1, HELPER, NEAR }; /* NEAR and the later peers are nearby */
/* The operations before OP_READ report a state. */
enum {
	OP_READ = WIRE_BLOCK_STATES,
	OP_READ_AHEAD,
	OP_CANCEL,
	OP_REFUSE,
	OP_STREAM,
	OP_RECONNECT,
	OP_WAIT,
	OPS
};

struct device {
	struct fetch *fetch;
	struct rng rng;
	struct actions actions;
	struct step step;
	bool is_owed[BLOCKS]; /* by the author */
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void on_settled(void *arg, struct step *step, struct waiter waiter, const struct hash *name,
		       enum err err)
{
	(void)arg, (void)step, (void)waiter, (void)name;
	assert(!err);
}

static void connect_peer(struct device *d, uint64_t peer)
{
	struct source s = source_of(peer, peer < NEAR ? RATELIMIT_WAN : RATELIMIT_LAN,
				    peer == HELPER, d->step.now);

	s.has_lower_id = peer % 2;
	fetch_down(d->fetch, peer);
	fetch_up(d->fetch, &s);
}

static void pump(struct device *d)
{
	struct wire_message m;
	enum err e = fetch_pump(d->fetch, &d->step);

	assert(!e && fetch_deadline(d->fetch) > d->step.now);
	for (uint32_t k = 0; k < d->actions.count; k++) {
		const struct action *a = &d->actions.at[k];

		e = wire_decode((struct bytes){a->send.message, a->send.len}, &m);
		assert(!e);
		if (a->send.peer != AUTHOR || m.type == WIRE_BLOCK_STATE)
			continue;
		for (size_t n = 0; n < m.names.count; n++)
			d->is_owed[m.names.at[n * HASH_LEN]] = true;
	}
	actions_reset(&d->actions);
}

static void pass_time(struct device *d, uint64_t usec)
{
	d->step.now += usec;
	for (uint8_t k = 0; k < BLOCKS; k++) {
		if (d->is_owed[k])
			(void)fetch_arrived(d->fetch, &d->step, AUTHOR, &(struct hash){{k}});
		d->is_owed[k] = false;
	}
}

static void operate(struct device *d, uint8_t op, uint8_t arg)
{
	const struct missing m = {.name = {{arg % BLOCKS}}, .kind = SEAL_CHUNK, .stored = 100000};
	const uint64_t peer = HELPER + (uint64_t)(arg / BLOCKS) % (PEERS - 1);
	const struct waiter read = {WAITER_READ, arg % BLOCKS};
	enum err e = ERR_OK;

	if (op < WIRE_BLOCK_STATES)
		fetch_on_state(d->fetch, &d->step, peer, (enum wire_block_state)op, &m.name, false);
	else if (op == OP_READ)
		e = fetch_want(d->fetch, &m, FETCH_DEMAND, read);
	else if (op == OP_READ_AHEAD)
		e = fetch_want(d->fetch, &m, FETCH_AHEAD, (struct waiter){WAITER_NONE, 0});
	else if (op == OP_CANCEL)
		fetch_leave(d->fetch, read);
	else if (op == OP_REFUSE)
		fetch_no(d->fetch, &d->step, peer, &m.name);
	else if (op == OP_STREAM)
		fetch_streamed(d->fetch, &d->step, peer, &m.name);
	else if (op == OP_RECONNECT)
		connect_peer(d, peer);
	else
		pass_time(d, arg * UINT64_C(2000));
	assert(!e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct device d = {.fetch = fetch_new(&(struct fetch_hooks){NULL, on_settled})};

	assert(d.fetch);
	d.step = (struct step){.rng = &d.rng, .acts = &d.actions, .now = 1};
	fetch_set_read_timeout(d.fetch, TIMEOUT_USEC);
	for (uint64_t peer = AUTHOR; peer <= PEERS; peer++)
		connect_peer(&d, peer);
	for (size_t k = 0; k + 1 < size; k += 2) {
		operate(&d, data[k] % OPS, data[k + 1]);
		pump(&d);
	}
	for (uint8_t block = 0; block < BLOCKS; block++)
		operate(&d, OP_READ, block);
	for (const uint64_t end = d.step.now + TIMEOUT_USEC; fetch_count(d.fetch); pump(&d)) {
		assert(d.step.now < end);
		pass_time(&d, 50000);
	}
	fetch_free(d.fetch);
	actions_fini(&d.actions);
	return 0;
}
