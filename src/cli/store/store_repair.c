// SPDX-License-Identifier: MIT
/* store_repair.c - see store_repair.h */
#include "cli/store/store_repair.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "folder/open/hostrepair.h"
#include "folder/open/hostsalvage.h"
#include "os/caller.h"
#include "os/fdio.h"
#include "os/program.h"
#include "replica/parts/repair/node_salvage.h"
#include "store/aside.h"
#include <fcntl.h>

#define AWAITED_NAMES_MAX 20

struct index_probe {
	const char *store, *scratch;
	uint64_t end;
};

static int probe_index(void *arg)
{
	struct index_probe *p = arg;
	const enum err e = hostsalvage_check_index(p->store, p->scratch, &p->end);

	p->end = e == ERR_NOSPC ? 1 : e ? 0 : p->end; /* a full disk says nothing against it */
	return 0;
}

uint64_t store_repair_index_end(const char *store, const char *scratch)
{
	struct index_probe probe = {store, scratch, 0};

	(void)program_call(probe_index, &probe, sizeof(probe));
	paths_remove(scratch);
	return probe.end;
}

struct outcome {
	struct repair_tally tally;
	json_t *lost_paths;
	bool has_worked, is_waiting, has_gap;
};

static void name_entry(void *outcome, const char *path, bool is_lost)
{
	const struct outcome *o = outcome;

	if (is_lost)
		(void)json_array_append_new(o->lost_paths,
					    client_path(json_object(), "path", path));
	if (is_lost || o->tally.awaited <= AWAITED_NAMES_MAX)
		output_say("%s: /%s", is_lost ? "lost" : "missing", path);
}

static enum err repair_one(const struct host_config *c, const char *scratch, bool accepts_loss,
			   struct outcome *o)
{
	const bool has_index = store_repair_index_end(c->store, scratch);
	enum err e = hostrepair_store(c, has_index ? 0 : REPAIR_WITHOUT_INDEX);
	struct aside_path aside;
	struct host *h;

	if (e && e != ERR_NODATA)
		return e;
	(void)aside_set_found(c->store, false);
	if (!aside_next(c->store, &(uint32_t){0}, &aside))
		return ERR_OK;
	o->has_worked = true;
	output_say("the damaged files are set aside in %s", aside.text);
	e = host_open(c, &h);
	if (e)
		return e;
	e = hostrepair_continue(h, accepts_loss, &o->tally);
	host_lock(h);
	*(node_salvage_is_alone(host_node(h)) ? &o->has_gap : &o->is_waiting) |= e == ERR_AGAIN;
	host_unlock(h);
	host_close(h);
	return e == ERR_AGAIN ? ERR_OK : e;
}

static enum exits print_outcome(const char *store, const struct outcome *o, bool accepts_loss)
{
	const struct repair_tally *t = &o->tally;

	output_set_text("store", store);
	output_set("restored", json_integer((json_int_t)t->restored));
	output_set("awaited", json_integer((json_int_t)t->awaited));
	output_set("lost_paths", json_incref(o->lost_paths));
	output_set("complete", json_boolean(!o->is_waiting && !o->has_gap));
	output_say("journal: repaired; %s written again, %s missing for now, %s lost",
		   format_count(t->restored, "entry", "entries").text,
		   format_number(t->awaited).text, format_number(t->lost).text);
	if (o->is_waiting)
		output_say(
			"The repair continues when a computer connects. Run: peerfs daemon start");
	if (accepts_loss || !(o->has_gap || t->lost))
		return EXIT_DONE;
	return client_fail(
		EXIT_PARTLY,
		"some changes are lost, so files may be missing or outdated. Files that "
		"have lost their names are called lost-*. No garbage is collected until you "
		"run: peerfs fsck %s --accept-loss",
		output_quote(store));
}

enum err store_repair_run(const struct host_config *c, const char *scratch, bool accepts_loss,
			  enum exits *ret)
{
	struct outcome o = {.tally = {.name = name_entry, .arg = &o}, .lost_paths = json_array()};
	struct host_config ignored = *c;
	struct aside_path path;
	enum err e = repair_one(c, scratch, accepts_loss, &o);

	ignored.store = aside_join(&path, c->store, FILES_PRIVATE);
	ignored.is_private = true;
	if (!e && files_are_in(ignored.store))
		e = repair_one(&ignored, scratch, accepts_loss, &o);
	if (!e && o.has_worked)
		*ret = print_outcome(c->store, &o, accepts_loss);
	json_decref(o.lost_paths);
	return e || o.has_worked ? e : ERR_NODATA;
}

struct import {
	struct files *from, *to;
	struct host *known; /* the tree of the store before the import */
	bool as_root; /* the source is root's, although the store is not (os/caller.h) */
	struct wr block;
	uint64_t blocks, bytes;
};

static enum err import_block(struct import *i, uint64_t addr, const struct pack_head *head)
{
	host_lock(i->known);
	const bool has = node_salvage_has_block(host_node(i->known), &head->name);

	host_unlock(i->known);
	if (has)
		return ERR_OK;
	wr_reset(&i->block);
	uint8_t *to = wr_span(&i->block, head->len);

	caller_use_rights(i->as_root);
	const enum err e = to ? files_pack_read(i->from, addr, to, head->len) : fail(ERR_NOMEM);

	caller_use_rights(false);
	if (e == ERR_DAMAGED) /* its sector has failed since the walk read it */
		return ERR_OK;
	i->blocks++;
	i->bytes += head->len;
	return e ? e : files_pack_write(i->to, head->kind, &head->name, wr_view(&i->block), &addr);
}

static enum err import_as_user(void *import, uint64_t addr, const struct pack_head *head)
{
	struct import *i = import;

	caller_use_rights(false);
	const enum err e = import_block(i, addr, head);

	caller_use_rights(i->as_root);
	return e;
}

/* The walk verifies each block.  The next start finds the copies after the index's position. */
static enum err import_packs(const struct host_config *c, struct import *i)
{
	struct aside_path scratch;
	struct hostsalvage own = {.from = c->store,
				  .scratch = aside_join(&scratch, c->store, ASIDE_NEW),
				  .uses_index = true};
	enum err e = hostsalvage_open(c, &own);

	i->known = own.host;
	caller_use_rights(i->as_root);
	if (!e)
		e = files_pack_walk(i->from, 0, import_as_user, i, &(uint64_t){0});
	caller_use_rights(false);
	hostsalvage_close(&own);
	return e ? e : files_pack_sync(i->to);
}

enum err store_repair_import(const struct host_config *c, const char *from)
{
	struct import i = {.as_root = client_is_roots(from)};
	enum err e = files_open(c->store, &i.to);

	if (!e)
		e = packs_redo_writes(files_packs(i.to), 0);
	caller_use_rights(i.as_root);
	if (!e)
		e = hostrepair_check_folder(from, &files_local(i.to)->folder);
	if (!e) /* its own journal is not needed, and may be damaged */
		e = files_look_apart(from, from, c->store, files_local(i.to), &i.from);
	caller_use_rights(false);
	if (!e)
		e = import_packs(c, &i);
	files_close(i.from);
	files_close(i.to);
	wr_fini(&i.block);
	if (e)
		return e;
	output_set("imported_bytes", json_integer((json_int_t)i.bytes));
	output_say("imported %s, %s", format_count(i.blocks, "block", "blocks").text,
		   format_bytes(i.bytes).text);
	return ERR_OK;
}
