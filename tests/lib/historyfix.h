/* SPDX-License-Identifier: MIT */
/* historyfix.h - what the tests of the history look with */
#ifndef HISTORYFIX_H
#define HISTORYFIX_H

#include "codec/manifest.h"
#include "replica/tree/history/history.h"
#include "replica/tree/query/past.h"
#include "viewfix.h"

static inline struct bytes text_of(const struct history_version *h)
{
	struct manifest m;

	assert_int_equal(manifest_decode(h->h.content, &m), ERR_OK);
	return m.data;
}

static inline enum err unlink_name(struct fix *f, struct inode_id dir, const char *name)
{
	return local_unlink(f->v, &f->e, dir, bytes_text(name));
}

static inline uint32_t count_rows(struct fix *f, struct bytes prefix)
{
	struct bytes key, value;
	uint8_t at[KV_KEY_MAX];
	size_t len = prefix.len;
	uint32_t n = 0;

	memcpy(at, prefix.at, len);
	while (kv_next_in(f->kv, (struct bytes){at, len}, prefix.len, n > 0, &key, &value) ==
	       ERR_OK) {
		memcpy(at, key.at, key.len);
		len = key.len;
		n++;
	}
	return n;
}

#endif
