// SPDX-License-Identifier: MIT
/* history_purge.c - see history_purge.h.  history.c describes the rows. */
#include "replica/tree/history/history_purge.h"
#include "base/hash.h"
#include "replica/tree/history/history_rows.h"

bool history_purge_has_version(struct bytes list, struct inode_id file,
			       const struct origin *version, struct inode_id *ret_by)
{
	struct purge_entry entry;
	const bool has =
		(purge_list_find(list, file, &entry) && version->t <= entry.versions_t) ||
		(list.len && purge_list_find(list, hash_copy_id(file, version->dot), &entry) &&
		 entry.versions_t == PURGE_DELETED);

	if (has && ret_by)
		*ret_by = entry.inode;
	return has;
}

static uint64_t names_listed_until(struct bytes list, struct inode_id inode)
{
	struct purge_entry entry;

	return purge_list_find(list, inode, &entry) ? entry.names_t : 0;
}

struct purge_name_facts history_purge_name_facts(struct view *v, struct bytes list,
						 const struct history_name *name)
{
	struct purge_name_facts facts = {.until_t = name->until.t,
					 .listed_t = names_listed_until(list, name->inode)};
	auto_inode own = {0};
	struct dot version;

	facts.is_copy = history_origin(v, name->inode, &facts.original, &version);
	if (!facts.is_copy)
		return facts;
	facts.is_promoted =
		cells_inode(v, name->inode, &own) || history_inode(v, name->inode, &own);
	facts.original_listed_t = names_listed_until(list, facts.original);
	return facts;
}

enum purge_name_reason history_purge_judge_name(const struct purge_name_facts *facts)
{
	assert(facts->is_copy || !facts->is_promoted);

	if (facts->listed_t && facts->until_t <= facts->listed_t)
		return PURGE_NAME_LISTED;
	if (!facts->is_copy)
		return PURGE_NAME_NOT_LISTED;
	if (facts->is_promoted)
		return PURGE_NAME_OF_OWN_FILE;
	if (!facts->original_listed_t || facts->until_t > facts->original_listed_t)
		return PURGE_NAME_ORIGINAL_NOT_LISTED;
	/* The list lacks the copy if the admin's history of it had already expired. */
	return PURGE_NAME_WITH_ORIGINAL;
}

bool history_purge_has_name(struct view *v, struct bytes list, const struct history_name *name)
{
	const struct purge_name_facts facts = history_purge_name_facts(v, list, name);
	const enum purge_name_reason reason = history_purge_judge_name(&facts);

	return reason == PURGE_NAME_LISTED || reason == PURGE_NAME_WITH_ORIGINAL;
}

bool history_purge_has_attributes(struct bytes list, struct inode_id inode)
{
	struct purge_entry entry;

	return purge_list_find(list, inode, &entry) && entry.versions_t == PURGE_DELETED;
}

struct walk history_purge_names(const struct inode_id *parent)
{
	struct walk w = history_names(parent ? *parent : INODE_ROOT, bytes_text("."));

	w.prefix.len = HISTORY_KEY_HEAD + (parent ? INODE_ID_LEN : 0);
	return w;
}

struct purge_state history_purge_state(struct view *v, struct wr *buffer)
{
	static const uint8_t key[] = {TABLE_STATE, STATE_PURGE, 'a'};
	struct purge_state state = {0};
	struct bytes row;
	const enum err e = kv_get(v->kv, BYTES_OF(key), &row);

	if (e) {
		rows_fail(v, e == ERR_NOENT ? ERR_OK : e);
		return state;
	}
	wr_bytes(buffer, row);
	rows_wr(v, buffer);
	if (!v->bad && purge_list_get_state(wr_view(buffer), &state))
		rows_fail(v, fail(ERR_DAMAGED));
	return state;
}

bool history_purge_has_row(struct view *v, struct bytes list, const struct rkey *key,
			   struct bytes value)
{
	struct history_version version;
	struct history_name name;

	if (!list.len)
		return false;
	if (key->b[1] == ROW_INODE || key->b[1] == ROW_XATTR)
		return history_purge_has_attributes(list, rows_key_inode_at(key, HISTORY_KEY_HEAD));
	if (key->b[1] == ROW_VERSION)
		return history_read_version(v, key, value, &version) &&
		       history_purge_has_version(list, version.inode, &version.h.o, NULL);
	if (key->b[1] != ROW_NAME || !history_read_name(v, key, value, &name))
		return false;
	return history_purge_has_name(v, list, &name);
}

enum err history_purge_rows(struct view *v, struct bytes list,
			    bool (*spares)(void *arg, const struct history_version *version),
			    void *arg, struct rkey *at)
{
	bool more = list.len > 0;
	auto_wr value = {0};

	v->bad = ERR_OK;
	if (!at->len)
		*at = rows_key(TABLE_HISTORY);
	for (uint32_t rows = 0; more && rows < HISTORY_SWEEP_ROWS; rows++) {
		struct history_version version;

		more = rows_next(v, at, 1, true, at, &value);
		if (!more || !history_purge_has_row(v, list, at, wr_view(&value)))
			continue;
		if (at->b[1] != ROW_VERSION ||
		    !history_read_version(v, at, wr_view(&value), &version) ||
		    !spares(arg, &version))
			rows_del(v, at);
	}
	rows_flush(v);
	return v->bad ? v->bad : more ? ERR_AGAIN : ERR_OK;
}
