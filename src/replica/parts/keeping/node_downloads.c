// SPDX-License-Identifier: MIT
/* node_downloads.c - see node_downloads.h */
#include "replica/parts/keeping/node_downloads.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/retention/working_set.h"
#include "replica/transfer/mapping.h"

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

bool node_downloads_has_everything(struct node *n)
{
	struct holding_rule rule;
	struct node_holding root;

	node_holding(n, INODE_ROOT, &root);
	const bool keeps_all = keepers_rule(n->keepers, &n->config.device.pub, &rule) && !rule.of;
	const struct duty_state duty =
		duty_state(n->keep->duties[keeps_all ? DUTY_KEEPS : DUTY_PINS]);

	return (keeps_all || root.pinned) && !duty.busy && !duty.failed &&
	       !node_trust_waits(n, &node_keep_part) && !n->keep->damaged;
}
