// SPDX-License-Identifier: MIT
/*
 * loop_paper.c - tell a recovery key which of the open folders it can recover
 *
 * The key is an admin of each listed folder, so it learns nothing that a session would not tell it.
 * A folder from which this device was removed is listed too, because a thief may have removed it.
 */
#include "folder/loop/loop_paper.h"
#include "folder/bucket/hostbucket.h"
#include "folder/loop/loop_impl.h"
#include "os/rand.h"
#include "replica/members/roster_owner.h"
#include "replica/parts/peers/node_people.h"
#include <stdlib.h>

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

/* List the folders of the recovery key that a request names, and get that key. */
static void find_folders(struct loop *l, const struct paper_wire_request *request,
			 struct paper_wire_folders *ret, struct device_id *ret_key)
{
	struct device_id named;
	struct folder *f;

	ret->count = 0;
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX && (f = loop_at(l, i)); loop_put(l, f), i++) {
		if (hostbucket_is_read_only(f->host)) /* It has no sessions. */
			continue;
		if (!find_key(f, request, &named))
			continue;
		if (ret->count && !device_equal(&named, ret_key)) /* Only one key is verified. */
			continue;
		*ret_key = named;
		ret->at[ret->count++] = f->id;
	}
}

bool loop_paper_answer(void *arg, const struct paper_wire_request *request, struct wr *answer)
{
	struct paper_wire_folders *folders = malloc(sizeof(*folders));
	struct device_id key = {{0}};
	bool is_answered = false;
	uint8_t seed[32];

	if (!folders)
		return false;
	find_folders(arg, request, folders, &key);
	if (folders->count && paper_wire_proves(request, &key)) {
		rand_seed(seed);
		is_answered = !paper_wire_encode_answer(answer, request, &key, folders, seed);
	}
	free(folders);
	return is_answered;
}
