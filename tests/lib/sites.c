// SPDX-License-Identifier: MIT
/* sites.c - devices at several sites get one file, in simulated time */
#include "sites.h"
#include "replica/transfer/fetch.h"
#include <stdlib.h>

#define LAN_MS 1 /* one way */
#define WAN_MS 20
#define HORIZON_MS (1u << 18) /* the longest time for which a message travels */
#define RUN_MAX_MS 3600000
#define MESSAGE_BYTES 120 /* with one name, including the headers of all layers */
#define AHEAD_MIN 5 /* blocks; as in content/pattern.h */
#define AHEAD_MAX 680

struct message {
	uint32_t from, to, block;
	uint8_t type;
	uint64_t number;
	bool needs_downlink;
	struct message *next;
};

struct slot { /* the messages that arrive in one millisecond */
	struct message *first, *last;
};

struct line {
	uint64_t free_usec, bytes;
};

struct device {
	struct world *world;
	struct sites_device config;
	uint32_t index;
	struct fetch *fetch;
	struct line lan;
	bool got[SITES_BLOCKS_MAX];
	uint32_t position, ahead; /* the first block that is missing, and that was not wanted yet */
	bool is_waiting;
	uint32_t waits_since_ms;
};

struct world {
	const struct sites *config;
	struct device devices[SITES_DEVICES_MAX];
	struct line up[SITES_MAX], down[SITES_MAX];
	struct slot slots[HORIZON_MS];
	uint32_t ms;
	struct rng rng;
	struct actions actions;
	struct step step;
	struct sites_result result;
};

void sites_add(struct sites *sites, uint32_t count, struct sites_device device)
{
	assert(sites->count + count <= SITES_DEVICES_MAX && device.site < SITES_MAX);
	while (count--)
		sites->devices[sites->count++] = device;
}

/* ---- the network ---- */

static void schedule(struct world *w, struct message m, uint32_t delay_ms)
{
	struct slot *slot = &w->slots[(w->ms + delay_ms) % HORIZON_MS];
	struct message *copy = malloc(sizeof(*copy));

	assert(copy && delay_ms < HORIZON_MS);
	*copy = m;
	copy->next = NULL;
	*(slot->first ? &slot->last->next : &slot->first) = copy;
	slot->last = copy;
}

static bool take(struct slot *slot, struct message *ret)
{
	if (!slot->first)
		return false;
	*ret = *slot->first;
	free(slot->first);
	slot->first = ret->next;
	return true;
}

/* Put a message on a line.  Return the milliseconds until it has left. */
static uint32_t occupy(const struct world *w, struct line *line, uint32_t mbit, uint8_t type)
{
	line->bytes += MESSAGE_BYTES;
	if (type != WIRE_DATA)
		return 0;
	line->bytes += SITES_BLOCK_BYTES;
	line->free_usec =
		MAX(line->free_usec, w->step.now) + SITES_BLOCK_BYTES * 8 / (mbit ? mbit : 100);
	return (uint32_t)((line->free_usec - w->step.now) / 1000);
}

static void transmit(struct device *d, struct message m)
{
	struct world *w = d->world;
	const uint32_t site = d->config.site;
	const uint32_t lan_mbit = d->config.lan_mbit ? d->config.lan_mbit : 1000;

	m.from = d->index;
	m.needs_downlink = w->devices[m.to].config.site != site;
	if (m.needs_downlink)
		schedule(w, m,
			 WAN_MS + occupy(w, &w->up[site], w->config->lines[site].up_mbit, m.type));
	else
		schedule(w, m, LAN_MS + occupy(w, &d->lan, lan_mbit, m.type));
}

/* ---- a device ---- */

static struct hash name_of(uint32_t block)
{
	struct hash name = {{0}};

	bytes_put_u32(name.b, block);
	return name;
}

static bool is_asleep(const struct device *d)
{
	return d->config.sleep_ms && d->world->ms >= d->config.sleep_ms;
}

static bool stores(const struct device *d, uint32_t block)
{
	return d->config.job == SITES_HOLDS || (d->got[block] && !d->config.is_full);
}

static void on_settled(void *arg, struct step *step, struct waiter waiter, const struct hash *name,
		       enum err err)
{
	struct device *d = arg;
	struct world *w = d->world;

	(void)step;
	if (waiter.kind == WAITER_PEER) {
		transmit(d, (struct message){.to = (uint32_t)waiter.id,
					     .block = bytes_get_u32(name->b),
					     .type = err ? WIRE_NO : WIRE_DATA});
		return;
	}
	w->result.failures += err != ERR_OK;
	if (err)
		d->ahead = d->position;
	if (waiter.kind == WAITER_READ) {
		d->is_waiting = false;
		w->result.longest_read_ms =
			MAX(w->result.longest_read_ms, w->ms - d->waits_since_ms);
	}
}

static bool skips_nobody(void *arg, uint64_t peer)
{
	(void)arg, (void)peer;
	return false;
}

static void on_request(struct device *d, const struct message *m)
{
	if (stores(d, m->block) || d->config.job != SITES_HELPS) {
		transmit(d, (struct message){.to = m->from,
					     .block = m->block,
					     .type = stores(d, m->block) ? WIRE_DATA : WIRE_NO});
		return;
	}
	const struct fetch_for_peer request = {.name = name_of(m->block),
					       .class = FETCH_DEMAND,
					       .waiter = m->from,
					       .skips = skips_nobody};
	const enum err e = fetch_want_for_peer(d->fetch, &request);

	assert(!e || e == ERR_EXIST);
}

static void on_block(struct device *d, const struct message *m)
{
	struct world *w = d->world;
	const struct hash name = name_of(m->block);
	uint8_t kind;

	if (!fetch_expects(d->fetch, m->from + 1, &name, &kind))
		return;
	d->got[m->block] = true;
	if (d->config.is_full) {
		fetch_streamed(d->fetch, &w->step, m->from + 1, &name);
		return;
	}
	(void)fetch_arrived(d->fetch, &w->step, m->from + 1, &name);
	if (d->config.job == SITES_HELPS)
		fetch_announce_backlog(d->fetch, &w->step, m->from + 1, &name);
	for (uint32_t k = 0; k < w->config->count && d->config.job == SITES_PINS; k++)
		if (k != d->index && w->devices[k].config.job == SITES_PINS)
			transmit(d,
				 (struct message){.to = k, .block = m->block, .type = WIRE_OFFER});
}

static void deliver(struct world *w, struct message m)
{
	struct device *d = &w->devices[m.to];
	const struct hash name = name_of(m.block);
	const uint32_t site = d->config.site;

	if (is_asleep(d))
		return;
	if (m.needs_downlink) {
		m.needs_downlink = false;
		schedule(w, m, occupy(w, &w->down[site], w->config->lines[site].down_mbit, m.type));
	} else if (m.type == WIRE_DATA) {
		on_block(d, &m);
	} else if (m.type == WIRE_NO) {
		fetch_no(d->fetch, &w->step, m.from + 1, &name);
	} else if (m.type == WIRE_OFFER) {
		fetch_offered(d->fetch, &w->step, m.from + 1, &name);
	} else if (m.type == WIRE_BLOCK_STATE) {
		fetch_on_state(d->fetch, &w->step, m.from + 1, (enum wire_block_state)m.number,
			       &name, stores(d, m.block));
	} else {
		on_request(d, &m);
	}
}

static void want(struct device *d, uint32_t block, enum fetch_class class, enum waiter_kind kind)
{
	const struct missing m = {
		.name = name_of(block), .kind = SEAL_CHUNK, .stored = SITES_BLOCK_BYTES};
	const enum err e =
		d->got[block] ? ERR_OK : fetch_want(d->fetch, &m, class, (struct waiter){kind, 1});

	assert(!e);
}

/* Want the blocks that the device's job needs now.  Return true if the run must go on for it. */
static bool work(struct device *d)
{
	const enum sites_job job = d->config.job;
	uint32_t end = d->world->config->blocks;

	while (d->position < end && d->got[d->position])
		d->position++;
	if (job == SITES_IDLE || job == SITES_HOLDS || d->position == end)
		return false;
	if (d->world->ms < d->config.start_ms)
		return true;
	if (job == SITES_READS && !d->is_waiting) {
		d->is_waiting = true;
		d->waits_since_ms = d->world->ms;
		want(d, d->position, FETCH_DEMAND, WAITER_READ);
	}
	const uint32_t window = MIN(AHEAD_MIN + 4 * d->position, (uint32_t)AHEAD_MAX);

	if (job == SITES_READS)
		end = MIN(end, d->position + window);
	for (; d->ahead < end; d->ahead++) {
		if (job == SITES_PINS)
			want(d, d->ahead, FETCH_PIN, WAITER_DUTY);
		else
			want(d, d->ahead, FETCH_AHEAD, WAITER_NONE);
	}
	return job != SITES_HELPS;
}

static void pump(struct device *d)
{
	struct world *w = d->world;
	struct wire_message m;
	enum err e = fetch_pump(d->fetch, &w->step);

	assert(!e && fetch_deadline(d->fetch) > w->step.now);
	for (uint32_t k = 0; k < w->actions.count; k++) {
		const struct action *a = &w->actions.at[k];

		e = wire_decode((struct bytes){a->send.message, a->send.len}, &m);
		assert(!e);
		for (size_t n = 0; n < m.names.count; n++)
			transmit(d,
				 (struct message){.to = (uint32_t)a->send.peer - 1,
						  .block = bytes_get_u32(m.names.at + n * HASH_LEN),
						  .type = m.type,
						  .number = m.names.number});
	}
	actions_reset(&w->actions);
}

static void start_device(struct world *w, uint32_t index)
{
	struct device *d = &w->devices[index];
	const uint32_t count = w->config->count, first = (uint32_t)rng_below(&w->rng, count);

	d->world = w;
	d->index = index;
	d->config = w->config->devices[index];
	d->fetch = fetch_new(&(struct fetch_hooks){d, on_settled});
	assert(d->fetch);
	fetch_set_read_timeout(d->fetch, SITES_READ_TIMEOUT_MS * UINT64_C(1000));
	for (uint32_t n = 0; n < count; n++) {
		const uint32_t k = (first + n) % count;
		const struct sites_device *peer = &w->config->devices[k];
		const enum ratelimit_class class =
			peer->site == d->config.site ? RATELIMIT_LAN : RATELIMIT_WAN;
		struct source source = source_of(k + 1, class, peer->job == SITES_HELPS, 0);

		source_locate(&source, true, 2000 * (class == RATELIMIT_LAN ? LAN_MS : WAN_MS));
		source.has_lower_id = k < index;
		if (k != index)
			fetch_up(d->fetch, &source);
	}
}

/* ---- the run ---- */

/* Let one millisecond pass.  Return false when all have the file. */
static bool tick(struct world *w)
{
	bool goes_on = false;

	w->step.now = ++w->ms * UINT64_C(1000);
	for (struct message m; take(&w->slots[w->ms % HORIZON_MS], &m);)
		deliver(w, m);
	for (uint32_t k = 0; k < w->config->count; k++) {
		if (is_asleep(&w->devices[k]))
			continue;
		goes_on |= work(&w->devices[k]);
		pump(&w->devices[k]);
	}
	return goes_on;
}

struct sites_result sites_run(const struct sites *sites)
{
	const uint64_t size = (uint64_t)sites->blocks * SITES_BLOCK_BYTES;
	struct world *w = calloc(1, sizeof(*w));

	assert(w && size && sites->blocks <= SITES_BLOCKS_MAX);
	w->config = sites;
	w->step = (struct step){.rng = &w->rng, .acts = &w->actions};
	rng_init(&w->rng, (const uint8_t[32]){sites->seed});
	for (uint32_t k = 0; k < sites->count; k++)
		start_device(w, k);
	while (tick(w))
		assert(w->ms < RUN_MAX_MS);
	for (uint32_t k = 0; k < HORIZON_MS; k++) /* duplicates in flight count too */
		for (struct message m; take(&w->slots[k], &m);)
			if (m.needs_downlink)
				(void)occupy(w, &w->down[sites->devices[m.to].site], 0, m.type);
	struct sites_result result = w->result;

	result.total_ms = w->ms;
	for (uint32_t k = 0; k < SITES_MAX; k++) {
		result.up_percent[k] = (uint32_t)(100 * w->up[k].bytes / size);
		result.down_percent[k] = (uint32_t)(100 * w->down[k].bytes / size);
	}
	for (uint32_t k = 0; k < sites->count; k++)
		fetch_free(w->devices[k].fetch);
	actions_fini(&w->actions);
	free(w);
	return result;
}
