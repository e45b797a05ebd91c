// SPDX-License-Identifier: MIT
/*
 * node_distrust.c - see node_distrust.h
 *
 * The set is stored, so that it applies after a restart before the daemon has opened the other
 * folders.  It is not journaled: if the rows are lost, the daemon's next event restores them.
 *
 * Row: STATE_CONTACT device 'd' -> 1
 *
 * I1  this device is not in the set
 */
#include "replica/parts/keeping/node_distrust.h"
#include "base/map.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_heard.h"

struct node_distrust {
	struct map *devices;
	uint64_t changes;
};

bool node_distrust_has(const struct node *n, const struct device_id *device)
{
	return map_get(n->distrust->devices, BYTES_OF(device->b), &(struct bytes){NULL, 0});
}

uint64_t node_distrust_changes(const struct node *n)
{
	return n->distrust->changes;
}

static bool is_named(const struct node *n, const struct roster_member *m,
		     const struct device_id *devices, uint32_t count)
{
	if (!core_is_other_member(n, m)) /* I1 */
		return false;
	for (uint32_t k = 0; k < count; k++)
		if (device_equal(&devices[k], &m->device))
			return true;
	return false;
}

bool node_distrust_differs(const struct node *n, const struct device_id *devices, uint32_t count)
{
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (is_named(n, m, devices, count) != node_distrust_has(n, &m->device))
			return true;
	}
	return false;
}

enum err node_distrust_set(struct node *n, const struct device_id *devices, uint32_t count)
{
	struct node_distrust *d = n->distrust;

	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);
		const bool is_distrusted = is_named(n, m, devices, count);

		if (is_distrusted == node_distrust_has(n, &m->device))
			continue;
		if (!is_distrusted)
			(void)map_del(d->devices, BYTES_OF(m->device.b));
		else if (map_put(d->devices, BYTES_OF(m->device.b), bytes_text("")))
			return ERR_NOMEM;
		node_heard_set_row(n, &m->device, CONTACT_DISTRUSTED, is_distrusted);
		d->changes++;
	}
	assert(!node_distrust_has(n, &n->config.device.pub)); /* I1 */
	return ERR_OK;
}

/* ---- hooks ---- */

static const uint8_t row_prefix[] = {TABLE_STATE, STATE_CONTACT};

static enum err load_row(void *distrust, struct bytes key, struct bytes value)
{
	struct node_distrust *d = distrust;
	const struct bytes device = {key.at + sizeof(row_prefix), sizeof(struct device_id)};

	(void)value;
	if (key.len != sizeof(row_prefix) + device.len + 1)
		return ERR_OK;
	if (key.at[key.len - 1] != CONTACT_DISTRUSTED)
		return ERR_OK;
	return map_put(d->devices, device, bytes_text(""));
}

static enum err load(struct node *n)
{
	return kv_each(n->kv, BYTES_OF(row_prefix), load_row, n->distrust);
}

static bool init(struct node *n)
{
	n->distrust->devices = map_new();
	return n->distrust->devices != NULL;
}

static void fini(struct node *n)
{
	map_free(n->distrust->devices);
}

const struct part node_distrust_part = {
	PART_STATE(distrust),
	.init = init,
	.fini = fini,
	.load = load,
};
