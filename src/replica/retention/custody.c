// SPDX-License-Identifier: MIT
/*
 * custody.c - facts about who else has an old version: see custody.h
 *
 * Rows: STATE_CONFIRMED dot -> nothing
 *       STATE_CUSTODY incarnation -> number of bundles u64, big-endian
 */
#include "replica/retention/custody.h"
#include "codec/manifest.h"
#include "replica/step/step.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

static struct step_key key_of(enum state_key kind, uint64_t inc)
{
	struct step_key key;

	step_key_init(&key, TABLE_STATE);
	step_key_u8(&key, (uint8_t)kind);
	step_key_u64(&key, inc);
	return key;
}

static struct step_key version_key(struct dot version)
{
	struct step_key key = key_of(STATE_CONFIRMED, version.inc);

	step_key_u64(&key, version.op);
	return key;
}

static bool has_blocks(const struct head *version)
{
	struct manifest root;

	return !manifest_decode(version->content, &root) && !root.is_inline;
}

enum err custody_note_confirmed(struct kv *kv, struct view *view, struct inode_id file)
{
	auto_inode row = {0};
	enum err e = ERR_OK;

	view->bad = ERR_OK;
	/* A promise does not cover a removed file, which may still be open. */
	if (!cells_inode(view, file, &row) || row.type != TYPE_FILE ||
	    !reg_live_name(view, file, NULL))
		return view->bad;
	for (uint32_t k = 0; k < row.heads_count && !e; k++) {
		const struct step_key key = version_key(row.heads[k].o.dot);

		if (has_blocks(&row.heads[k]))
			e = kv_put(kv, step_key_view(&key), (struct bytes){key.at, 0});
	}
	return e;
}

bool custody_is_confirmed(struct kv *kv, struct dot version)
{
	const struct step_key key = version_key(version);
	struct bytes value;

	return kv_get(kv, step_key_view(&key), &value) == ERR_OK;
}

enum err custody_forget_confirmed(struct kv *kv, struct dot version)
{
	const struct step_key key = version_key(version);

	return kv_del(kv, step_key_view(&key));
}

/* The role of a revoked device is not recorded, so it counts as a writer. */
bool custody_removes_writer(const struct roster *roster, const struct member_record *record)
{
	if (record->kind != MEMBER_REMOVE && record->kind != MEMBER_RETIRE)
		return false;
	const struct roster_member *member = roster_find(roster, &record->subject);

	return !member || member->left == ROLE_NONE || member->left >= ROLE_WRITER;
}

bool custody_may_change(const struct roster *roster, const struct member_record *record,
			const struct device_id *self)
{
	if (record->kind == MEMBER_KEEP || record->kind == MEMBER_ROLE)
		return device_equal(&record->subject, self);
	return custody_removes_writer(roster, record);
}

enum err custody_note_change(struct kv *kv, const struct vector *held)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; held && k < held->count && !e; k++) {
		const struct step_key key = key_of(STATE_CUSTODY, held->at[k].inc);
		uint8_t count[8];

		bytes_put_be64(count, held->at[k].seq);
		e = kv_put(kv, step_key_view(&key), BYTES_OF(count));
	}
	return e;
}

bool custody_was_held_at_change(struct kv *kv, struct where bundle)
{
	const struct step_key key = key_of(STATE_CUSTODY, bundle.inc);
	struct bytes count;
	const enum err e = kv_get(kv, step_key_view(&key), &count);

	if (e || count.len != 8)
		return e != ERR_NOENT;
	return bundle.seq && bundle.seq <= bytes_get_be64(count.at);
}
