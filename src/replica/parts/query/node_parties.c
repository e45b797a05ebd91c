// SPDX-License-Identifier: MIT
/*
 * node_parties.c - whose edits conflict, and whether that alerts the user of this device
 *
 * A colleague cannot decide between the edits of two others, so she gets only a note.  But somebody
 * must be alerted who can act: the admins stand in for authors who have no computer in the folder.
 *
 * I1  In doubt, a device is alerted.
 */
#include "replica/parts/query/node_parties.h"
#include "codec/manifest.h"
#include "replica/content/protection.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"
#include "replica/tree/names.h"
#include "replica/tree/query/emptied.h"
#include "replica/tree/query/saves.h"
#include <stdio.h>
#include <stdlib.h>

#define ENTRIES_MAX 256 /* that are examined below a directory that was kept */
#define DEPTH_MAX 16

/* ---- the decision ---- */

/* Two devices without a label may be one person's. */
static bool is_same(const char *a, const char *b)
{
	return (!a[0] && !b[0]) || people_record_is_same_person(a, b);
}

static enum parties_concern concern_of_user(const struct parties *p, const struct party *party)
{
	if (party->is_self)
		return CONCERN_OWN_DEVICE;
	if (is_same(party->person, p->own_person))
		return CONCERN_OWN_PERSON;
	if (party->via[0] && is_same(party->via, p->own_person))
		return CONCERN_OWN_PERSON;
	return CONCERN_NONE;
}

static enum parties_concern concern_of_admin(const struct party *party)
{
	if (party->is_via)
		return CONCERN_VIA;
	if (party->has_left)
		return CONCERN_AUTHOR_LEFT;
	/* Samba, WebDAV and Syncthing write through the mount of such a server, and leave no mark.
	 */
	if (party->is_keeper && !party->person[0])
		return CONCERN_SERVER;
	return CONCERN_NONE;
}

static enum parties_concern first_of(enum parties_concern a, enum parties_concern b)
{
	return a && b ? MIN(a, b) : MAX(a, b);
}

enum parties_concern node_parties_judge(const struct parties *p)
{
	enum parties_concern concern = CONCERN_NONE;

	assert(p->count <= PARTIES_MAX);
	if (!p->is_complete || !p->count) /* I1 */
		return CONCERN_UNKNOWN_AUTHOR;
	for (uint32_t k = 0; k < p->count; k++) {
		concern = first_of(concern, concern_of_user(p, &p->at[k]));
		if (p->is_admin)
			concern = first_of(concern, concern_of_admin(&p->at[k]));
	}
	return concern;
}

/* ---- the facts ---- */

struct search {
	struct node *n;
	const struct people *people;
	struct parties *found;
	uint32_t sides; /* whose authors are known */
	uint32_t entries;
	bool lacks_author;
};

static bool has_left(struct node *n, const struct device_id *device)
{
	return roster_role(n->roster, device) < ROLE_WRITER ||
	       node_dates_state(n, device) == ACCESS_ENDED;
}

static void add_author(struct search *s, uint64_t inc, struct party party)
{
	struct parties *found = s->found;

	party.device = node_author_device(s->n, inc);
	if (!roster_find(s->n->roster, &party.device)) {
		s->lacks_author = true;
		return;
	}
	for (const struct party *known = found->at; known < found->at + found->count; known++)
		if (device_equal(&known->device, &party.device) && known->is_via == party.is_via &&
		    strcmp(known->via, party.via) == 0)
			return;
	s->lacks_author |= found->count == PARTIES_MAX;
	if (s->lacks_author)
		return;
	const struct people_label label = roster_people_label_of(s->people, &party.device);

	node_display_name(s->n, &party.device, party.name);
	memcpy(party.person, label.person, sizeof(party.person));
	party.is_self = device_equal(&party.device, &s->n->config.device.pub);
	party.is_keeper = keepers_rule(s->n->keepers, &party.device, &(struct holding_rule){});
	party.has_left = has_left(s->n, &party.device);
	found->at[found->count++] = party;
}

/* Add the author of a rename or removal, unless a version has already brought its device in. */
static void add_side(struct search *s, uint64_t inc)
{
	const struct device_id device = node_author_device(s->n, inc);

	s->sides++;
	for (uint32_t k = 0; k < s->found->count; k++)
		if (device_equal(&s->found->at[k].device, &device))
			return;
	add_author(s, inc, (struct party){});
}

/* Add the authors of the latest, perhaps concurrent, changes to the names of an entry. */
static void add_links(struct search *s, struct inode_id inode)
{
	struct walk walk = cells_links(inode);
	auto_link link = {};

	while (cells_links_next(s->n->view, &walk, &link))
		for (uint32_t k = 0; k < link.count; k++)
			add_side(s, link.heads[k].o.dot.inc);
}

/* The mark of a file stays when somebody edits it in place, but describes only its first version.
 */
static bool is_first_version(struct view *v, const struct past_version *version)
{
	struct walk walk = history_versions(version->inode, version->t - 1);
	auto_past earlier = {};

	if (version->dot.inc != version->inode.inc)
		return false;
	return !history_versions_next(v, &walk, &earlier) || saves_is_unfinished(v, &earlier);
}

/* Read the mark of a file, which may have been replaced since. */
static struct side_source read_source(struct view *v, const struct past_version *version)
{
	struct side_source source = {.writer = version->dot.inc};
	const struct bytes wanted = bytes_text(PROTECTION_VIA_KEY);
	const struct bytes before = {wanted.at, wanted.len - 1};
	auto_wr key = {}, value = {};

	if (!is_first_version(v, version) || past_xattr(v, version->inode, before, &key, &value))
		return source;
	source.is_via = bytes_equal(wr_view(&key), wanted);
	if (source.is_via && value.len <= MEMBER_NAME_MAX && member_name_ok(wr_view(&value)))
		memcpy(source.via, value.at, value.len);
	return source;
}

struct side_source node_parties_read_source(struct node *n, const struct past_version *version)
{
	return read_source(n->view, version);
}

/* The two folders of a guest's exchange have different keys, so manifests cannot be compared. */
static bool is_repeated_by(struct view *v, const struct past_version *old,
			   const struct past_version *copy)
{
	struct view_attr attr;

	if (manifest_size(past_bytes(old)) != manifest_size(past_bytes(copy)))
		return false;
	if (old->mtime_ns == copy->mtime_ns)
		return true;
	return !past_stat(v, old->inode, &attr) && past_file_mtime(&attr, old) == copy->mtime_ns;
}

/* A version that loses in the other folder of an exchange comes back as a new file with a conflict
 * name.  Set *source to that of the earlier version which such a file repeats, if there is one. */
static void find_repeated(struct view *v, const struct shown *entry,
			  const struct past_version *copy, struct side_source *source)
{
	const struct bytes name = {entry->name, entry->name_len};
	const struct past_dir dir = {1, {entry->at}};
	struct past_versions versions = {};
	uint8_t original[NAME_BYTES_MAX];
	size_t len;

	if (!names_is_dated(name) || !names_original(name, original, &len))
		return;
	if (past_shown_versions(v, &dir, (struct bytes){original, len}, &versions))
		past_versions_fini(&versions);
	for (uint32_t k = 1; k < versions.count; k++) {
		if (inode_equal(versions.at[k].inode, copy->inode)) /* It was only renamed. */
			break;
		if (is_repeated_by(v, &versions.at[k], copy)) {
			*source = read_source(v, &versions.at[k]);
			break;
		}
	}
	past_versions_fini(&versions);
}

struct side_source node_parties_find_source(struct node *n, const struct shown *entry,
					    const struct past_version *version)
{
	struct past_version first = *version; /* It borrows the contents. */
	struct inode_id file;
	struct dot dot;

	assert(version->content_len);
	if (history_origin(n->view, version->inode, &file, &dot)) {
		if (dot_compare(dot, version->dot) == 0) /* The copy has become a file. */
			first.inode = file;
		return read_source(n->view, &first);
	}
	struct side_source source = read_source(n->view, version);

	if (entry->kind != SHOWN_COPY && !entry->suffixed && is_first_version(n->view, version))
		find_repeated(n->view, entry, version, &source);
	return source;
}

static void add_version(struct search *s, const struct past_version *version)
{
	if (!version->content_len)
		return;
	const struct side_source source = read_source(s->n->view, version);
	struct party party = {.is_via = source.is_via};

	memcpy(party.via, source.via, sizeof(party.via));
	add_author(s, version->dot.inc, party);
}

/*
 * A conflict that arises in a guest's folder arrives with both sides under his name.  If his side
 * has kept the name, the copy repeats a version that a member has written there.  Add that member.
 */
static void add_displaced(struct search *s, const struct past_conflict *c)
{
	const struct past_dir dir = {1, {c->other.at}};
	const struct bytes name = {c->other.name, c->other.name_len};
	struct past_versions versions = {};

	assert(s->found->count == 1);
	if (c->other.kind && c->mine.content_len &&
	    past_shown_versions(s->n->view, &dir, name, &versions))
		past_versions_fini(&versions);
	for (uint32_t k = 1; k < versions.count && s->found->count == 1; k++)
		if (manifest_size(past_bytes(&versions.at[k])) ==
		    manifest_size(past_bytes(&c->mine)))
			add_version(s, &versions.at[k]);
	past_versions_fini(&versions);
	s->lacks_author |= s->found->count == 1;
}

/* Add the authors of an entry's version, of the version that contends with it, and of a removal. */
static void add_versions(struct search *s, const struct conflict *conflict)
{
	struct past_conflict c;

	if (past_conflict(s->n->view, &conflict->s, &c)) {
		s->lacks_author = true;
		return;
	}
	add_version(s, &c.mine);
	add_version(s, &c.theirs);
	s->sides += c.mine.content_len > 0;
	s->sides += c.theirs.content_len > 0;
	if (s->sides == 2 && s->found->count == 1 && s->found->at[0].is_via)
		add_displaced(s, &c);
	if (c.removed.t)
		add_side(s, c.removed.inc);
	/* Such an entry may have been renamed, or have no version yet. */
	if (conflict->kind == CONFLICT_NAME && c.other.kind) {
		add_links(s, conflict->s.id);
		add_links(s, c.other.id);
	}
	past_conflict_fini(&c);
}

/* Add the authors of the entries that have kept a removed directory. */
static void add_survivors(struct search *s, struct inode_id top)
{
	struct inode_id pending[DEPTH_MAX] = {top};
	struct view *v = s->n->view;

	for (uint32_t count = 1; count > 0 && !s->lacks_author;) {
		const struct inode_id dir = pending[--count];
		struct shown entry = {}, next;
		struct past_version version;

		while (!s->lacks_author &&
		       !view_next(v, dir, (struct bytes){entry.name, entry.name_len}, &next)) {
			entry = next;
			s->lacks_author = ++s->entries > ENTRIES_MAX || count == DEPTH_MAX;
			if (entry.type == TYPE_DIR && !s->lacks_author)
				pending[count++] = entry.id;
			if (entry.type == TYPE_FILE &&
			    !past_version(v, entry.id, PAST_LATEST, &version)) {
				add_version(s, &version);
				past_version_fini(&version);
			}
			add_links(s, entry.id);
		}
	}
}

static void add_sides(struct search *s, const struct conflict *c)
{
	struct emptied emptied;

	switch (c->kind) {
	case CONFLICT_RENAMED_TWICE:
		add_links(s, c->s.id);
		break;
	case CONFLICT_SURVIVORS:
		add_links(s, c->s.id);
		add_survivors(s, c->s.id);
		break;
	case CONFLICT_EMPTIED:
		if (emptied_find(s->n->view, c->s.id, &emptied)) {
			add_side(s, emptied.move.dot.inc);
			add_side(s, emptied.removal.dot.inc);
		}
		break;
	case CONFLICT_MOVE_SKIPPED: /* The tree names only one side of these two. */
	case CONFLICT_JOINED:
	case CONFLICT_NONE:
		break;
	case CONFLICT_CONTENT:
	case CONFLICT_NAME:
	case CONFLICT_KEPT:
	case CONFLICT_COPY:
	case CONFLICT_RENAMED:
		add_versions(s, c);
	}
}

static bool has_labels(const struct search *s)
{
	for (uint32_t k = 0; s->people && k < roster_count(s->n->roster); k++)
		if (roster_people_label_of(s->people, &roster_at(s->n->roster, k)->device)
			    .person[0])
			return true;
	return false;
}

void node_parties_find(struct node *n, const struct conflict *c, struct parties *ret)
{
	struct search s = {.n = n, .people = node_people_get(n), .found = ret};

	*ret = (struct parties){.is_admin = core_own_role(n) == ROLE_ADMIN};
	if (!has_labels(&s))
		return;
	const struct people_label own = roster_people_label_of(s.people, &n->config.device.pub);

	memcpy(ret->own_person, own.person, sizeof(ret->own_person));
	add_sides(&s, c);
	ret->is_complete = s.sides >= 2 && !s.lacks_author;
}

/* ---- the names ---- */

struct party_text {
	char text[2 * MEMBER_NAME_MAX + 11];
};

static int compare_texts(const void *a, const void *b)
{
	return strcmp(((const struct party_text *)a)->text, ((const struct party_text *)b)->text);
}

/* Two computers of one person are told apart by their names. */
static bool has_namesake(const struct parties *p, const struct party *party)
{
	for (const struct party *other = p->at; other < p->at + p->count; other++)
		if (other != party && !other->is_via && is_same(other->person, party->person))
			return true;
	return false;
}

void node_parties_text(const struct parties *p, char ret[PARTIES_TEXT_MAX])
{
	struct party_text texts[PARTIES_MAX];
	size_t len = 0;

	for (uint32_t k = 0; k < p->count; k++) {
		const struct party *party = &p->at[k];
		const bool by_person = party->person[0] && !has_namesake(p, party);

		if (party->is_via)
			(void)snprintf(texts[k].text, sizeof(texts[k].text), "%s (through %s)",
				       party->via[0] ? party->via : "somebody", party->name);
		else
			(void)snprintf(texts[k].text, sizeof(texts[k].text), "%s",
				       by_person ? party->person : party->name);
	}
	qsort(texts, p->count, sizeof(*texts), compare_texts);
	ret[0] = '\0';
	for (uint32_t k = 0; k < p->count; k++) {
		const char *separator = k + 1 == p->count ? " and " : ", ";

		len += (size_t)snprintf(ret + len, PARTIES_TEXT_MAX - len, "%s%s",
					k ? separator : "", texts[k].text);
		assert(len < PARTIES_TEXT_MAX);
	}
}
