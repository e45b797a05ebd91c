// SPDX-License-Identifier: MIT
/* replay_checkpoint.c - snapshots of the replicas of a history */
#include "replay.h"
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

static void print_times(struct replica *r, struct wr *w)
{
	struct paths all = {0};
	struct view_attr a;
	struct shown s;
	char line[128];

	list_paths(r, "", &all);
	for (size_t k = 0; k < all.count; k++) {
		must(!find(r, all.at[k], &s) && !view_stat(r->view, s.id, &a), "view_stat");
		snprintf(line, sizeof(line), "%lld %lld %lld\n", (long long)a.made_ns,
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
	print_times(r, w);
	snprintf(line, sizeof(line), "%llu inodes, %llu names, discards %d\n",
		 (unsigned long long)view_inodes(r->view), (unsigned long long)view_names(r->view),
		 view_depends_on_discards(r->view));
	wr_bytes(w, bytes_text(line));
}

void checkpoint_reload(struct replica *r)
{
	struct wr pages = {0}, before = {0}, after = {0};
	struct hash exported, again;

	print_all(r, &before);
	must(!pages_export(r->view, r->op % 2 ? PAGE_BYTES_SMALL : PAGE_BYTES_LARGE, &pages),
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
