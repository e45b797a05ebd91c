// SPDX-License-Identifier: MIT
/* backup_edits.c - see backup_edits.h */
#include "replica/tree/query/backup_edits.h"
#include "base/text.h"
#include "codec/manifest.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/stale_base.h"
#include "replica/tree/rows.h"

/* Each removal searches, so a directory full of conflicts must not make that expensive. */
constexpr uint32_t CANDIDATES_PER_SEARCH = 32;
constexpr uint32_t SAVES_PER_SEARCH = 1000; /* the latest ones of a document */

static struct bytes name_of(const struct shown *entry)
{
	return (struct bytes){entry->name, entry->name_len};
}

/* Return true if the visible version of a file is concurrent with a record. */
static bool shows_concurrent_edit(struct view *v, const struct inode_row *file,
				  const struct origin *record)
{
	return file->heads_count > 0 && reg_concurrent_with_head(v, record, file, &file->heads[0]);
}

/* Return a name without its extensions.  A leading dot starts none. */
static struct bytes stem_of(struct bytes name)
{
	size_t len = 1;

	assert(name.len > 0);
	while (len < name.len && name.at[len] != '.')
		len++;
	return (struct bytes){name.at, len};
}

/* Return the last extension of a name with its dot, or the whole name if it has none. */
static struct bytes extension_of(struct bytes name)
{
	assert(name.len > 0);
	size_t dot = name.len - 1;

	while (dot > 0 && name.at[dot] != '.')
		dot--;
	return text_after(name, dot);
}

static bool is_backup_name(struct bytes name)
{
	return text_is_one_of(extension_of(name), ".bak .backup .old .orig") ||
	       name.at[name.len - 1] == '~';
}

/* Return true if two names may be those of a document and its backup.  A temporary file moves the
 * other way, to the name of the document. */
static bool names_backup_of(struct bytes backup, struct bytes document)
{
	if (!bytes_prefix(backup, stem_of(document)))
		return false;
	if (text_is_one_of(extension_of(document), ".tmp .temp .part .new"))
		return false;
	return backup.len > document.len || is_backup_name(backup);
}

bool backup_edits_was_moved_aside(struct view *v, struct inode_id file,
				  const struct place *document, struct bytes backup)
{
	struct walk rows = history_names(document->parent, document->name);
	struct history_name row;
	auto_inode inode = {0};

	if (!names_backup_of(backup, document->name))
		return false;
	if (!cells_inode(v, file, &inode) || !inode.heads_count)
		return false;
	for (uint32_t k = 0; k < SAVES_PER_SEARCH && history_names_next(v, &rows, &row); k++)
		if (row.moved && inode_equal(row.inode, file))
			return row.until.inc != inode.heads[0].o.dot.inc;
	return false;
}

/* Find the document of a backup that a second save has removed, and that an edit has kept.  Only
 * the history still relates the two. */
static bool find_document_of_kept(struct view *v, const struct shown *entry, struct shown *ret)
{
	const struct bytes name = {entry->nominal, entry->nominal_len}, stem = stem_of(name);
	auto_showing next = {0};

	if (!entry->kept)
		return false;
	enum err e = place_lookup(v, entry->at, stem, &next);

	if (e)
		e = place_next(v, entry->at, stem, &next);
	for (uint32_t k = 0; !e && k < CANDIDATES_PER_SEARCH; k++) {
		*ret = next.s;
		if (!bytes_prefix(name_of(ret), stem))
			return false;
		if (!bytes_equal(name_of(ret), name) &&
		    backup_edits_was_moved_aside(v, entry->id,
						 &(struct place){ret->at, name_of(ret)}, name))
			return true;
		e = place_next(v, entry->at, name_of(ret), &next);
	}
	return false;
}

bool backup_edits_find_by_backup(struct view *v, const struct shown *entry,
				 struct backup_conflict *ret)
{
	struct inode_id repository;
	struct origin moved;
	auto_inode file = {0};

	if (entry->type != TYPE_FILE || entry->kind != SHOWN_LINK || entry->suffixed)
		return false;
	if (entry->kept ? !find_document_of_kept(v, entry, &ret->document)
			: !place_renamed(v, entry, &ret->document, &moved))
		return false;
	if (!cells_inode(v, entry->id, &file))
		return false;
	uint32_t edit = 0;

	while (!entry->kept && edit < file.heads_count &&
	       !reg_concurrent_with_head(v, &moved, &file, &file.heads[edit]))
		edit++;
	if (edit == file.heads_count || manifest_size(file.heads[edit].content) == 0)
		return false;
	if (gitdir_enclosing(v, entry->at, &repository)) /* git merges its own files. */
		return false;
	ret->backup = *entry;
	ret->edit = file.heads[edit].o.dot;
	ret->is_edit_a_copy = edit > 0;
	return true;
}

/* Search one part of the document's directory.  The name of such a backup is marked contested. */
static bool find_in_part(struct view *v, struct inode_id part, const struct shown *document,
			 struct backup_conflict *ret)
{
	struct walk marks = {.prefix = rows_key_view(ROW_CONTESTED)};

	rows_key_inode(&marks.prefix, part);
	rows_key_part(&marks.prefix, stem_of(name_of(document)));
	for (uint32_t k = 0; k < CANDIDATES_PER_SEARCH && rows_each(v, &marks, nullptr); k++) {
		auto_showing candidate = {0};
		struct inode_id parent;
		struct bytes name;
		struct rd rest;

		if (!rows_key_place(&marks.at, 2, &parent, &name, &rest) ||
		    place_lookup(v, parent, name, &candidate))
			continue;
		if (backup_edits_find_by_backup(v, &candidate.s, ret) &&
		    bytes_equal(name_of(&ret->document), name_of(document)))
			return true;
	}
	return false;
}

bool backup_edits_find_by_document(struct view *v, const struct shown *entry,
				   struct backup_conflict *ret)
{
	auto_parts parts = {0};

	if (entry->kind != SHOWN_LINK || !dirs_parts(v, entry->at, &parts))
		return false;
	for (uint32_t k = 0; k < parts.count; k++) {
		struct dir_glance glance;

		if (cells_glance(v, parts.at[k], &glance) && glance.contested &&
		    find_in_part(v, parts.at[k], entry, ret))
			return true;
	}
	return false;
}

static uint64_t timestamp_before(struct view *v, struct inode_id file, const struct origin *record)
{
	auto_past base = {0};

	return ancestor_common(v, file, record, &base) ? base.h.o.t : STALE_BASE_EXPIRED;
}

uint64_t backup_edits_base_timestamp(struct view *v, struct inode_id file,
				     const struct place *document)
{
	auto_inode row = {0};
	auto_link link = {0};
	auto_showing kept = {0};
	struct origin removal;

	if (!cells_inode(v, file, &row) || !row.heads_count)
		return 0;
	if (!place_find(v, file, &kept) && kept.s.kept &&
	    !bytes_equal(name_of(&kept.s), document->name) &&
	    ancestor_removal(v, &kept.s, &row.heads[0].o, &removal))
		return timestamp_before(v, file, &removal);
	for (struct walk w = cells_live_links(v, file); cells_links_next(v, &w, &link);) {
		const int32_t placed = reg_placed(&link);

		if (placed < 0)
			continue;
		const struct link_head *move = &link.heads[placed];

		if (!move->has_prev || move->pinned || !reg_same_place(&move->prev, document))
			continue;
		if (!shows_concurrent_edit(v, &row, &move->o))
			continue;
		return timestamp_before(v, file, &move->o);
	}
	return 0;
}

bool backup_edits_is_backup(struct view *v, const struct shown *file, const struct shown *copy)
{
	struct backup_conflict conflict;
	struct shown document;

	if (is_backup_name(name_of(file)) || backup_edits_find_by_backup(v, file, &conflict))
		return true;
	return copy->suffixed && find_document_of_kept(v, copy, &document);
}
