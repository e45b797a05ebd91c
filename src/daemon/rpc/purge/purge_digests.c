// SPDX-License-Identifier: MIT
/* purge_digests.c - see purge_digests.h */
#include "daemon/rpc/purge/purge_digests.h"
#include "base/map.h"
#include "codec/manifest.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/history/file_read.h"
#include "replica/stored_for.h"
#include "replica/tree/row_types.h"

constexpr size_t DIGESTS_MAX = 20'000; /* They take 1.5 MB of the answer. */

struct erased_version {
	struct inode_id inode;
	struct dot dot;
	uint64_t t, size;
};

enum err purge_digests_add(struct purge_digests *digests, struct inode_id file,
			   const struct head *version)
{
	const struct erased_version erased = {file, version->o.dot, version->o.t,
					      manifest_size(version->content)};

	if (!erased.size) /* An empty file is nobody's work. */
		return ERR_OK;
	if (!digests->versions)
		digests->versions = map_new();
	if (!digests->versions)
		return fail(ERR_NOMEM);
	return map_put(digests->versions, (struct bytes){(const uint8_t *)&erased, sizeof(erased)},
		       bytes_text(""));
}

void purge_digests_fini(struct purge_digests *digests)
{
	map_free(digests->versions);
}

/* Call it under the folder lock. */
static bool is_chosen(struct node *n, const struct device_id *self, const struct erased_version *v,
		      enum purge_digests_of choice)
{
	const struct past_version past = {.inode = v->inode, .dot = v->dot, .t = v->t};
	const struct device_id author = node_author_device(n, v->dot.inc);

	if (choice == PURGE_DIGESTS_OF_OTHERS)
		return !device_equal(&author, self);
	return stored_for_version(n, &past).is_set;
}

static bool add_digest(json_t *set, struct host *h, const struct erased_version *v)
{
	char text[2 * HASH_LEN + 1];
	struct hash digest;

	if (json_object_size(set) == DIGESTS_MAX)
		return false;
	if (file_read_digest(h, v->inode, v->dot, v->size, &digest))
		return false;
	ids_hex(BYTES_OF(digest.b), text);
	return json_object_set_new(set, text, json_true()) == 0;
}

json_t *purge_digests_compute(const struct purge_digests *digests, struct daemon *d,
			      struct folder *f, enum purge_digests_of choice)
{
	json_auto_t *set = json_object();
	struct bytes key = bytes_text(""), unused;

	while (digests->versions && map_next(digests->versions, key, true, &key, &unused)) {
		struct erased_version version;

		assert(key.len == sizeof(version));
		memcpy(&version, key.at, sizeof(version));
		if (cancel_is_due(d, f))
			return nullptr;
		host_lock(f->host);
		const bool counts = is_chosen(host_node(f->host), &d->device.pub, &version, choice);

		host_unlock(f->host);
		if (counts && !add_digest(set, f->host, &version))
			return nullptr;
	}
	return json_incref(set);
}
