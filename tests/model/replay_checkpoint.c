// SPDX-License-Identifier: MIT
/*
 * replay_checkpoint.c - the steps of a script that make and load checkpoints
 *
 *	A	scratch			keep no history
 *	A	mark | prune		note the tombstones; drop those that nothing has concerned
 *	A	reload			go on from the import of its own snapshot
 *	A	backfill B		import B's history of the bundles that A has applied
 *	A	copy_history		check that pages carry each row of its history
 *	A	snapshot | history	print a hash of the snapshot, or of the rows of the history
 *	A	registers		print the inodes and the dots of their link heads
 *	A	skipped			print how many records it has skipped
 *	A	revival [ignore]	print snapshot_take_revival()
 */
#include "base/hash.h"
#include "replay.h"
#include "replica/tree/history/history.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/pages/history_pages.h"
#include "snapshotfix.h"
#include <stdlib.h>

#define PAGE_BYTES_SMALL 1 /* one item in each page */
#define PAGE_BYTES_LARGE 4096

static void must_equal(const struct wr *a, const struct wr *b, const char *what)
{
	if (!bytes_equal(wr_view(a), wr_view(b)))
		printf("%.*s-- instead of --\n%.*s", (int)b->len, b->at, (int)a->len, a->at);
	must(bytes_equal(wr_view(a), wr_view(b)), what);
}

/* The ctime of a conflict copy advances when the idle heads of its file are dropped. */
static void print_times(struct replica *r, bool of_copies, struct wr *w)
{
	struct paths all = {0};
	struct view_attr a = {0};
	struct shown s = {0};
	char line[128];

	list_paths(r, "", &all);
	for (size_t k = 0; k < all.count; k++) {
		must(!find(r, all.at[k], &s) && !view_stat(r->view, s.id, &a), "view_stat");
		if (s.kind == SHOWN_COPY && !of_copies)
			continue;
		(void)snprintf(line, sizeof(line), "%lld %lld %lld\n", (long long)a.made_ns,
			       (long long)a.mtime_ns, (long long)a.ctime_ns);
		wr_bytes(w, bytes_text(line));
	}
	paths_fini(&all);
}

/* Print all that an import must preserve. */
static void print_all(struct replica *r, struct wr *w)
{
	char line[128];

	print_view(r, w);
	print_stats(r, w);
	print_times(r, true, w);
	(void)snprintf(line, sizeof(line), "%llu inodes, %llu names, discards %d\n",
		       (unsigned long long)view_inodes(r->view),
		       (unsigned long long)view_names(r->view), view_depends_on_discards(r->view));
	wr_bytes(w, bytes_text(line));
}

static void reload(struct turn *s)
{
	struct replica *r = s->r;
	struct wr pages = {0}, before = {0}, after = {0};
	struct hash exported, again;

	print_all(r, &before);
	must(!pages_export(r->view, r->last_t % 2 ? PAGE_BYTES_SMALL : PAGE_BYTES_LARGE, &pages),
	     "export");
	must(!pages_hash(wr_view(&pages), &exported), "hash");
	view_free(r->view);
	kv_free_map(r->kv);
	r->kv = kv_new_map();
	r->view = view_of(r);
	must(!pages_import(r->view, wr_view(&pages)), "import");
	view_check(r->view);
	print_all(r, &after);
	must_equal(&before, &after, "an imported tree is the same");
	must(!pages_digest(r->view, 300, &again), "export");
	must(memcmp(&exported, &again, sizeof(again)) == 0, "an imported tree has the same hash");
	wr_fini(&pages);
	wr_fini(&before);
	wr_fini(&after);
}

static enum err append_raw_row(void *text, struct bytes key, struct bytes value)
{
	wr_bytes(text, key);
	wr_bytes(text, value);
	return ERR_OK;
}

static void copy_history(struct turn *s)
{
	static const uint8_t table[] = {TABLE_HISTORY};
	struct replica copy = {.world = s->w, .kv = kv_new_map()};
	struct wr pages = {0}, before = {0}, after = {0};

	copy.view = view_of(&copy);
	must(!pages_export(s->r->view, PAGE_BYTES_LARGE, &pages), "export");
	must(!pages_import(copy.view, wr_view(&pages)), "import");
	must(!pages_copy_history(s->r->view, &(struct history_filter){0}, 100, copy.view), "copy");
	must(!kv_each(s->r->kv, BYTES_OF(table), append_raw_row, &before), "kv_each");
	must(!kv_each(copy.kv, BYTES_OF(table), append_raw_row, &after), "kv_each");
	must(bytes_equal(wr_view(&before), wr_view(&after)), "a copied history has the same rows");
	view_free(copy.view);
	kv_free_map(copy.kv);
	wr_fini(&pages);
	wr_fini(&before);
	wr_fini(&after);
}

static void skip_history(struct turn *s)
{
	snapshot_skip_history(s->r->view);
}

static void mark(struct turn *s)
{
	must(!pages_mark(s->r->view), "mark");
}

static void prune(struct turn *s)
{
	struct wr before = {0}, after = {0};

	print_view(s->r, &before);
	print_times(s->r, false, &before);
	must(!pages_prune(s->r->view), "prune");
	s->r->is_pruned = true;
	view_check(s->r->view);
	print_view(s->r, &after);
	print_times(s->r, false, &after);
	must_equal(&before, &after, "pruning changes nothing that is shown");
	wr_fini(&before);
	wr_fini(&after);
}

static bool bundle_has(const struct published *bundle, struct dot dot)
{
	struct record_arena *arena = record_arena_new();
	struct record rec = {0};

	for (struct rd r = rd_of(wr_view(&bundle->bytes)); rd_left(&r) && rec.dot.op != dot.op;)
		must(!record_decode(&r, arena, &rec), "record_decode");
	record_arena_free(arena);
	return rec.dot.op == dot.op;
}

static bool has_applied(void *replica, struct dot dot)
{
	const struct replica *r = replica;

	for (uint64_t k = 0; k < vector_get(r->vec, dot.inc); k++)
		if (bundle_has(&r->world->logs[dot.inc - 1].at[k], dot))
			return true;
	return false;
}

static void backfill(struct turn *s)
{
	const struct history_filter filter = {.arg = s->r, .wants = has_applied};

	must(!pages_copy_history(replica_of(s->w, s->arg[1][0])->view, &filter,
				 s->r->last_t % 2 ? PAGE_BYTES_SMALL : PAGE_BYTES_LARGE,
				 s->r->view),
	     "history pages");
}

static void print_digest(const struct hash *h)
{
	char text[2 * HASH_LEN + 1];

	ids_hex(BYTES_OF(h->b), text);
	printf("%s\n", text);
}

static void print_snapshot(struct turn *s)
{
	struct hash h;

	must(!pages_digest(s->r->view, 1 + s->r->device * 50, &h), "export");
	print_digest(&h);
}

struct history_text {
	struct view *v;
	struct wr text;
};

/*
 * The dates of a collected inode depend on when its heads were dropped.  So do the hints for
 * conflicts and for thinning.  The creation time of a promoted copy depends on the order of
 * arrival.
 */
static enum err append_row(void *arg, struct bytes key, struct bytes value)
{
	struct history_text *all = arg;
	struct history_version version;
	struct rkey k = {0};
	auto_inode i = {0};

	if (key.at[1] == ROW_FOLLOWS || key.at[1] == ROW_CONFLICT || key.at[1] == ROW_SAVE)
		return ERR_OK;
	rows_key_part(&k, key);
	wr_bytes(&all->text, key);
	if (key.at[1] == ROW_INODE) {
		must(history_inode(all->v, rows_key_inode_at(&k, HISTORY_KEY_HEAD), &i), "inode");
		i.wall_ms = 0;
		i.changed_t = 0;
		i.made_ms = inode_derived(i.id) ? 0 : i.made_ms;
		cells_write_inode(&all->text, &i);
	} else if (key.at[1] == ROW_XATTR) {
		wr_raw(&all->text, value.at + HISTORY_VALUE_HEAD, value.len - HISTORY_VALUE_HEAD);
	} else if (key.at[1] == ROW_VERSION && history_read_version(all->v, &k, value, &version) &&
		   version.end == HISTORY_GONE) {
		cells_put_origin(&all->text, &version.h.o);
		wr_bytes(&all->text, version.h.content);
	} else {
		wr_bytes(&all->text, value);
	}
	return ERR_OK;
}

static void print_history(struct turn *s)
{
	static const uint8_t table[] = {TABLE_HISTORY};
	struct history_text all = {.v = s->r->view};
	struct hash h;

	must(!kv_each(s->r->kv, BYTES_OF(table), append_row, &all), "kv_each");
	hash_blake(wr_view(&all.text), &h);
	print_digest(&h);
	wr_fini(&all.text);
}

static int compare_dots(const void *a, const void *b)
{
	return dot_compare(*(const struct dot *)a, *(const struct dot *)b);
}

static void print_link_heads(struct view *v, struct inode_id id)
{
	struct walk w = cells_links(id);
	auto_link l = {0};
	struct dot *dots = must_alloc(NULL, sizeof(*dots));
	size_t count = 0;

	while (cells_links_next(v, &w, &l)) {
		dots = must_alloc(dots, (count + l.count) * sizeof(*dots));
		for (uint32_t k = 0; k < l.count; k++)
			dots[count++] = l.heads[k].o.dot;
	}
	qsort(dots, count, sizeof(*dots), compare_dots);
	for (size_t k = 0; k < count; k++)
		printf("%s%llu.%llu", k ? "," : "", (unsigned long long)dots[k].inc,
		       (unsigned long long)dots[k].op);
	free(dots);
}

static void print_registers(struct turn *s)
{
	struct walk w = {.prefix = rows_key(TABLE_INODE)};

	while (rows_each(s->r->view, &w, NULL)) {
		const struct inode_id id = rows_key_inode_at(&w.at, 1);

		printf("%llu.%llu:", (unsigned long long)id.inc, (unsigned long long)id.op);
		print_link_heads(s->r->view, id);
		printf(" ");
	}
	printf("\n");
}

static void print_skipped(struct turn *s)
{
	printf("%llu\n", (unsigned long long)s->r->skipped);
}

static void print_revival(struct turn *s)
{
	const bool met = snapshot_take_revival(s->r->view);

	if (s->args == 1)
		printf("%d\n", met);
}

bool checkpoint_run(struct turn *s)
{
	static const struct {
		const char *name;
		void (*run)(struct turn *s);
	} steps[] = {
		{"scratch", skip_history},
		{"mark", mark},
		{"prune", prune},
		{"reload", reload},
		{"backfill", backfill},
		{"copy_history", copy_history},
		{"snapshot", print_snapshot},
		{"history", print_history},
		{"registers", print_registers},
		{"skipped", print_skipped},
		{"revival", print_revival},
	};

	for (size_t k = 0; k < ARRAY_LEN(steps); k++) {
		if (strcmp(s->arg[0], steps[k].name) == 0) {
			steps[k].run(s);
			return true;
		}
	}
	return false;
}
