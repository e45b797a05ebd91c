// SPDX-License-Identifier: MIT
/* hostlocal.c - whether an open file can be read without a download: see hostlocal.h */
#include "folder/hostlocal.h"
#include "folder/host_impl.h"
#include "store/packs.h"

#define STEP_BYTES (1u << 30)

static bool is_only_in_bucket(struct host *h, const struct piece *p)
{
	struct offload *offload = packs_offload(files_packs(h->files));

	if (p->kind != PIECE_CHUNK || !offload_is_remote(offload, (uint32_t)(p->addr >> 32)))
		return false;
	return !offload_is_cached(offload, p->addr, p->entry.stored);
}

static enum err check_pieces(struct host *h, uint64_t file, struct piece *pieces)
{
	uint64_t off = 0;

	for (uint32_t steps = 0; steps < HOST_FILE_STEPS_MAX; steps++) {
		struct event ev = {.kind = EV_READ,
				   .read = {.file = file,
					    .off = off,
					    .len = STEP_BYTES,
					    .polite = true,
					    .pieces = pieces}};
		const enum err e = host_step(h, &ev);

		if (e || ev.read.len == 0)
			return e;
		for (uint32_t i = 0; i < ev.read.count; i++)
			if (is_only_in_bucket(h, &pieces[i]))
				return fail(ERR_UNREACHABLE);
		off += ev.read.len;
	}
	return fail(ERR_UNREACHABLE); /* It is too large to check. */
}

enum err hostlocal_check(struct host *h, uint64_t file)
{
	struct piece *pieces = calloc(NODE_PIECES_MAX, sizeof(*pieces));
	const enum err e = pieces ? check_pieces(h, file, pieces) : fail(ERR_NOMEM);

	free(pieces);
	return e;
}
