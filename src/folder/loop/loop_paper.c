// SPDX-License-Identifier: MIT
/*
 * loop_paper.c - tell a recovery key which of the open folders it can recover
 *
 * The key is an admin of each listed folder, so it learns nothing that a session would not tell it.
 * A folder from which this device was removed is listed too, because a thief may have removed it.
 */
#include "folder/loop/loop_paper.h"
#include "base/cleanup.h"
#include "codec/features.h"
#include "folder/bucket/hostbucket.h"
#include "folder/loop/loop_impl.h"
#include "os/rand.h"
#include "replica/members/roster_owner.h"
#include "replica/parts/peers/node_people.h"

static_assert(LOOP_FOLDERS_MAX <= PAPER_WIRE_FOLDERS_MAX, "one answer lists all folders");

/* Find the recovery key of a folder that a request names. */
static bool find_key(const struct folder *f, const struct paper_wire_request *request,
		     struct device_id *ret)
{
	const struct roster_member *key;
	uint32_t cursor = 0;

	host_lock(f->host);
	const struct roster *r = node_people_roster(host_node(f->host));

	do
		key = roster_owner_next_recovery_key(r, &cursor);
	while (key && !paper_wire_names(request, &key->device));
	if (key)
		*ret = key->device;
	host_unlock(f->host);
	return key != NULL;
}

bool loop_paper_answer(void *arg, const struct paper_wire_request *request, struct wr *answer)
{
	struct loop *l = arg;
	auto_free struct paper_wire_folders *folders = calloc(1, sizeof(*folders));
	struct device_id key = {{0}}, named;
	uint8_t seed[32];
	struct folder *f;

	if (!folders)
		return false;
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX && (f = loop_at(l, i)); loop_put(l, f), i++) {
		if (hostbucket_is_read_only(f->host)) /* It has no sessions. */
			continue;
		if (!find_key(f, request, &named))
			continue;
		if (folders->count && !device_equal(&named, &key)) /* Only one key is verified. */
			continue;
		key = named;
		folders->at[folders->count++] = f->id;
	}
	if (!folders->count || !paper_wire_proves(request, &key))
		return false;
	rand_seed(seed);
	return paper_wire_encode_answer(answer, request, &key, folders, seed) == ERR_OK;
}

bool loop_paper_is_supported(struct loop *l, const struct device_id *device)
{
	bool is_supported = false;

	loop_lock(l);
	for (const struct session *s = l->sessions; s < l->sessions + l->session_count; s++)
		is_supported |= device_equal(&s->who, device) && (s->features & FEATURE_PAPER);
	loop_unlock(l);
	return is_supported;
}
