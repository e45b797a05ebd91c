// SPDX-License-Identifier: MIT
/* hostfeed.c - see hostfeed.h */
#include "folder/hostfeed.h"
#include "folder/host_impl.h"
#include "replica/parts/fs/node_changes.h"

constexpr uint64_t RING_CHANGES = 8192; /* under 3 MiB */

struct hostfeed {
	uint64_t end;
	struct change ring[RING_CHANGES];
};

static void note(struct host *h, const struct change *change)
{
	if (!h->feed || change->kind == CHANGE_LINKS) /* That comes with a CHANGE_ENTRY. */
		return;
	struct change *slot = &h->feed->ring[h->feed->end++ % RING_CHANGES];

	*slot = *change;
	slot->cause = nullptr;
}

void hostfeed_note_step(struct host *h, const struct actions *a)
{
	struct change quiet;

	for (uint32_t i = 0; h->feed && i < a->count; i++)
		if (a->at[i].kind == ACT_NOTIFY)
			note(h, &a->at[i].notify);
	while (node_changes_take_quiet(h->node, &quiet))
		note(h, &quiet);
}

enum err hostfeed_end(struct host *h, uint64_t *ret)
{
	if (!h->feed)
		h->feed = calloc(1, sizeof(*h->feed));
	if (!h->feed)
		return fail(ERR_NOMEM);
	*ret = h->feed->end;
	return ERR_OK;
}

bool hostfeed_get(struct host *h, uint64_t number, struct change *ret)
{
	assert(h->feed && number < h->feed->end);
	if (h->feed->end - number > RING_CHANGES)
		return false;
	*ret = h->feed->ring[number % RING_CHANGES];
	return true;
}
