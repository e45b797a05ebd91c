// SPDX-License-Identifier: MIT
/* node_downloads.c - see node_downloads.h */
#include "replica/parts/keeping/node_downloads.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/retention/working_set.h"
#include "replica/transfer/mapping.h"

#define POSTPONED_LOOKS 4096 /* files of one download that a query examines */

uint64_t node_downloads_list(struct node *n, struct node_download *ret, uint32_t max)
{
	const struct duty *const duties[] = {
		[DOWNLOAD_FETCH] = n->keep->duties[DUTY_ERRANDS],
		[DOWNLOAD_PIN] = n->keep->duties[DUTY_PINS],
		[DOWNLOAD_KEEP] = n->keep->duties[DUTY_KEEPS],
		[DOWNLOAD_INTERNAL] = n->keep->duties[DUTY_DAEMON],
		[DOWNLOAD_WORKING_SET] = working_set_duty(n->working_set),
	};
	uint64_t total = 0;
	uint32_t listed = 0;

	for (size_t i = 0; i < ARRAY_LEN(duties); i++) {
		uint64_t position = 0;

		total += duty_state(duties[i]).files;
		while (listed < max && duty_next_awaited(duties[i], &position, &ret[listed].file))
			ret[listed++].reason = (enum node_download_reason)i;
	}
	return total;
}

bool node_downloads_progress(struct node *n, struct inode_id file, uint64_t *ret_local,
			     uint64_t *ret_size)
{
	struct manifest m = {.size = 0};
	struct node_stat st;
	uint64_t local = 0;

	if (node_stat(n, file, 0, &st) || (st.a.content.len && manifest_decode(st.a.content, &m)))
		return false;
	const uint64_t stride = m.size / NODE_DOWNLOADS_PROBES + 1;

	/* Each chunk that is looked at stands for itself, or for a stride if that is longer. */
	for (uint64_t off = 0; off < m.size;) {
		struct mapping_count chunk = {.off = off};
		const enum err e = mapping_count(n->kv, &m, 1, &chunk);

		if (e && e != ERR_AGAIN)
			return false;
		const uint64_t len = MIN(MAX(chunk.off - off, stride), m.size - off);

		local += chunk.here ? len : 0;
		off += len;
	}
	*ret_local = local;
	*ret_size = m.size;
	return true;
}

static enum holding_word is_top(void *top, struct inode_id id)
{
	return inode_equal(id, *(struct inode_id *)top) ? HOLDING_YES : HOLDING_SILENT;
}

static bool has_postponed(struct node *n, const struct duty *duty, struct inode_id top)
{
	struct inode_id file = {0, 0};

	if (duty_is_postponed(duty, top))
		return true;
	for (uint32_t k = 0; k < POSTPONED_LOOKS && duty_next_postponed(duty, &file); k++)
		if (holding_is_under(n->view, file, &(struct holding_rule){is_top, &top}))
			return true;
	return false;
}

bool node_downloads_is_postponed(struct node *n, struct inode_id id)
{
	return has_postponed(n, n->keep->duties[DUTY_KEEPS], id) ||
	       has_postponed(n, n->keep->duties[DUTY_PINS], id) ||
	       has_postponed(n, working_set_duty(n->working_set), id);
}

uint64_t node_downloads_count_postponed(struct node *n)
{
	const struct duty *kept = n->keep->duties[DUTY_KEEPS], *pinned = n->keep->duties[DUTY_PINS];
	uint64_t count = duty_state(kept).postponed + duty_state(pinned).postponed;
	struct inode_id file = {0, 0};

	for (uint32_t k = 0; k < POSTPONED_LOOKS && duty_next_postponed(pinned, &file); k++)
		count -= duty_is_postponed(kept, file);
	return count;
}

bool node_downloads_next_rewritten(struct node *n, struct inode_id *file)
{
	return working_set_next_rewritten(n->working_set, file);
}

bool node_downloads_has_everything(struct node *n)
{
	struct holding_rule rule;
	struct node_holding root;

	node_holding(n, INODE_ROOT, &root);
	const bool keeps_all = keepers_rule(n->keepers, &n->config.device.pub, &rule) && !rule.of;
	const struct duty *duty = n->keep->duties[keeps_all ? DUTY_KEEPS : DUTY_PINS];

	return (keeps_all || root.pinned) && !duty_is_unfinished(duty) &&
	       !duty_state(duty).failed && !node_trust_waits(n, &node_keep_part) &&
	       !n->keep->damaged;
}
