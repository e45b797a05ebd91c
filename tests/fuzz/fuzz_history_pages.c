// SPDX-License-Identifier: MIT
/* fuzz_history_pages.c - a page of the history, as a peer or the journal supplies it */
#include "codec/hlc.h"
#include "lone_view.h"
#include "replica/tree/history/history.h"
#include "replica/tree/query/changes.h"
#include "snapshotfix.h"

#define DEPTH_MAX 2

static enum err append_row(void *rows, struct bytes key, struct bytes value)
{
	wr_bytes(rows, key);
	wr_bytes(rows, value);
	return ERR_OK;
}

static void list_rows(struct kv *kv, enum table table, struct wr *ret)
{
	assert(!kv_each(kv, (struct bytes){&(uint8_t){(uint8_t)table}, 1}, append_row, ret));
}

static void ignore_change(void *arg, const struct changes_event *event)
{
	(void)arg, (void)event;
}

static void ask_about(struct view *v, const struct past_dir *dir, const struct past_entry *entry)
{
	const struct changes_query query = {.found = ignore_change};
	struct past_versions all = {0};
	struct past_version one = {0};
	struct view_attr attributes;
	auto_wr key = {0}, value = {0};

	assert(past_versions(v, dir, past_name(entry), &all) != ERR_DAMAGED);
	assert(past_version(v, entry->inode, hlc_last_of_ms(entry->from_ms), &one) != ERR_DAMAGED);
	assert(past_stat(v, entry->inode, &attributes) != ERR_DAMAGED);
	assert(past_xattr(v, entry->inode, bytes_text(""), &key, &value) != ERR_DAMAGED);
	assert(!changes_of_name(v, dir, entry, &query));
	past_versions_fini(&all);
	past_version_fini(&one);
}

/* Ask about each entry of the root, and then of its last directory. */
static void ask_all(struct view *v)
{
	struct past_dir dir, next;

	past_root(&next);
	for (unsigned depth = 0; depth < DEPTH_MAX; depth++) {
		struct past_entry entry = {0};

		dir = next;
		while (!past_next(v, &dir, past_name(&entry), PAST_NOW, &entry, NULL)) {
			ask_about(v, &dir, &entry);
			if (entry.type == TYPE_DIR)
				next = entry.dir;
		}
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct history_filter everything = {.cutoff_ms = INT64_MIN};
	struct lone_view l, copy;
	auto_wr rows = {0}, copied = {0};

	lone_init(&l);
	lone_init(&copy);
	const enum err e = history_pages_import(l.v, (struct bytes){data, size});

	assert(!e || e == ERR_MALFORMED);
	list_rows(l.kv, TABLE_HISTORY, &rows);
	if (e) {
		list_rows(l.kv, TABLE_VECTOR, &rows);
		assert(rows.len == 0);
	}
	ask_all(l.v);
	assert(!pages_copy_history(l.v, &everything, 100, copy.v));
	list_rows(copy.kv, TABLE_HISTORY, &copied);
	assert(copied.len == rows.len);
	assert(!history_sweep(l.v, &(struct history_sweep){0}, 1, hlc_ms(UINT64_MAX), 1));
	view_check(l.v);
	lone_fini(&copy);
	lone_fini(&l);
	return 0;
}
