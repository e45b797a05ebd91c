// SPDX-License-Identifier: MIT
/* mailboxes.c - see mailboxes.h */
#include "reach/mailboxes.h"

#define TOMORROW_POLL_MS 60000

static int64_t day_of(int64_t wall_ms)
{
	return MAX(wall_ms, 0) / DAY_MS;
}

void mailboxes_init(struct mailboxes *m, struct dht *dht, const struct reach_find *find)
{
	*m = (struct mailboxes){.dht = dht, .is_leader = find->is_leader};
	memcpy(m->secret, find->secret, sizeof(m->secret));
}

static void close_slot(struct mailboxes *m, struct mailbox_slot *slot)
{
	dht_close(m->dht, slot->handle);
	slot->handle = NULL;
}

void mailboxes_fini(struct mailboxes *m)
{
	close_slot(m, &m->inbox);
	close_slot(m, &m->tomorrow);
	close_slot(m, &m->notice);
	for (size_t i = 0; i < ARRAY_LEN(m->outboxes); i++)
		close_slot(m, &m->outboxes[i]);
}

/* ---- reading ---- */

static void watch(struct mailboxes *m, struct mailbox_slot *slot, int64_t day, uint32_t interval_ms)
{
	const struct rendezvous_mailbox keys = rendezvous_mailbox(m->secret, !m->is_leader, day);
	uint8_t public_key[DHT_KEY_LEN];

	close_slot(m, slot);
	dht_public_key(keys.seed.b, public_key);
	*slot = (struct mailbox_slot){.owner = m, .day = day};
	slot->handle = dht_watch(m->dht, public_key, interval_ms, slot);
}

static void run_inbox(struct mailboxes *m, uint32_t interval_ms, int64_t today)
{
	if (m->inbox.day != today) {
		close_slot(m, &m->inbox);
		m->is_peer_behind = false;
	}
	if (!m->inbox.handle && interval_ms != 0)
		watch(m, &m->inbox, today, interval_ms);
	else if (m->inbox.handle && interval_ms != m->interval_ms)
		dht_set_interval(m->dht, m->inbox.handle, interval_ms);
	m->interval_ms = interval_ms;
}

void mailboxes_deliver(struct mailbox_slot *slot, struct bytes value, int64_t wall_ms)
{
	struct mailboxes *m = slot->owner;
	const struct rendezvous_mailbox keys =
		rendezvous_mailbox(m->secret, !m->is_leader, slot->day);
	struct rendezvous_record record;

	if (rendezvous_open(&keys, value, &record))
		return;
	if (slot == &m->tomorrow) {
		m->is_peer_ahead = record.written_ms > wall_ms + MAILBOXES_SKEW_MS;
		return;
	}
	/* Such a peer does not read our mailbox, so its record is no call. */
	m->is_peer_behind = record.written_ms < slot->day * DAY_MS - MAILBOXES_SKEW_MS;
	if (!m->is_peer_behind)
		m->unread = record;
}

bool mailboxes_read(struct mailboxes *m, struct rendezvous_record *ret)
{
	*ret = m->unread;
	m->unread.nonce = 0;
	return ret->nonce != 0;
}

/* ---- writing ---- */

static void write_slot(struct mailboxes *m, const struct mailbox_slot *slot, struct rng *rng,
		       int64_t wall_ms)
{
	const struct rendezvous_mailbox keys =
		rendezvous_mailbox(m->secret, m->is_leader, slot->day);
	uint8_t salt[AEAD_LONG_NONCE], sealed[RENDEZVOUS_RECORD_LEN];

	m->published.written_ms = wall_ms;
	rng_bytes(rng, salt, sizeof(salt));
	rendezvous_seal(&keys, &m->published, salt, sealed);
	dht_write(m->dht, slot->handle, BYTES_OF(sealed), MAX(wall_ms, 0) / 1000);
}

static void open_outbox(struct mailboxes *m, struct mailbox_slot *slot, int64_t day)
{
	const struct rendezvous_mailbox keys = rendezvous_mailbox(m->secret, m->is_leader, day);

	assert(!slot->handle);
	*slot = (struct mailbox_slot){m, dht_open(m->dht, keys.seed.b), day};
}

static void run_outboxes(struct mailboxes *m, bool has_changed, struct rng *rng, int64_t wall_ms)
{
	const int64_t first = day_of(wall_ms - MAILBOXES_SKEW_MS);
	const int64_t last = day_of(wall_ms + MAILBOXES_SKEW_MS);

	assert(last - first < (int64_t)ARRAY_LEN(m->outboxes));
	for (size_t i = 0; i < ARRAY_LEN(m->outboxes); i++)
		if (m->outboxes[i].day < first || m->outboxes[i].day > last)
			close_slot(m, &m->outboxes[i]);
	for (int64_t day = first; day <= last && m->published.nonce != 0; day++) {
		struct mailbox_slot *slot = &m->outboxes[day % 2];
		const bool is_new = !slot->handle;

		if (is_new)
			open_outbox(m, slot, day);
		if (slot->handle && (is_new || has_changed))
			write_slot(m, slot, rng, wall_ms);
	}
}

void mailboxes_publish(struct mailboxes *m, const struct rendezvous_record *record, struct rng *rng,
		       int64_t wall_ms)
{
	assert(record->nonce != 0);
	m->published = *record;
	run_outboxes(m, true, rng, wall_ms);
}

bool mailboxes_is_stored(const struct mailboxes *m)
{
	for (size_t i = 0; i < ARRAY_LEN(m->outboxes); i++)
		if (m->outboxes[i].handle && dht_mailbox_facts(m->outboxes[i].handle).copies > 0)
			return true;
	return false;
}

void mailboxes_withdraw(struct mailboxes *m)
{
	m->published.nonce = 0;
	for (size_t i = 0; i < ARRAY_LEN(m->outboxes); i++)
		if (m->outboxes[i].handle)
			dht_write(m->dht, m->outboxes[i].handle, (struct bytes){0}, 0);
}

int64_t mailboxes_run(struct mailboxes *m, uint32_t interval_ms, struct rng *rng, int64_t wall_ms)
{
	static_assert(DAY_MS % MAILBOXES_SKEW_MS == 0, "every change is at a multiple of the skew");

	run_inbox(m, interval_ms, day_of(wall_ms));
	run_outboxes(m, false, rng, wall_ms);
	return MAILBOXES_SKEW_MS - MAX(wall_ms, 0) % MAILBOXES_SKEW_MS;
}

/* ---- wrong clocks ---- */

static bool needs_notice(const struct mailboxes *m, int64_t wall_ms)
{
	if (!m->is_peer_ahead)
		return false;
	if (m->published.nonce == 0)
		return false;
	/* Shortly before midnight, that mailbox is an ordinary outbox. */
	return day_of(wall_ms + MAILBOXES_SKEW_MS) == day_of(wall_ms);
}

void mailboxes_check_clock(struct mailboxes *m, bool is_wanted, struct rng *rng, int64_t wall_ms)
{
	const int64_t tomorrow = day_of(wall_ms) + 1;

	if (!is_wanted || m->tomorrow.day != tomorrow) {
		close_slot(m, &m->tomorrow);
		m->is_peer_ahead = false;
	}
	if (is_wanted && !m->tomorrow.handle)
		watch(m, &m->tomorrow, tomorrow, TOMORROW_POLL_MS);
	if (!needs_notice(m, wall_ms)) {
		close_slot(m, &m->notice);
		return;
	}
	if (m->notice.handle)
		return;
	open_outbox(m, &m->notice, tomorrow);
	if (m->notice.handle)
		write_slot(m, &m->notice, rng, wall_ms);
}

bool mailboxes_has_wrong_clock(const struct mailboxes *m)
{
	return m->is_peer_ahead || m->is_peer_behind;
}
