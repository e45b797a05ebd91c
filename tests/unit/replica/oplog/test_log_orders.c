// SPDX-License-Identifier: MIT
/* test_log_orders.c - a liar's record gives the same checkpoint in every order of arrival */
#include "codec/manifest.h"
#include "logfix.h"
#include "replica/oplog/log_pages.h"
#include "snapshotfix.h"
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)

enum { HONEST = 1, LIAR, OTHER, PASSES_MAX = 3, FUTURE_KIND = 77 };

static const struct folder_id folder;
static struct wr contents;

struct sent { /* a bundle */
	uint8_t device;
	uint64_t nonce, seq;
	struct where saw;
	uint64_t life; /* a writer id that the bundle's header announces, or 0 */
	const struct record *records;
	uint32_t count;
};

struct outcome {
	struct hash logs, tree;
	struct hash shown; /* view_digest() */
};

static uint64_t inc_of(uint8_t device, uint64_t nonce)
{
	return hash_incarnation(&folder, &(struct device_id){{device}}, nonce);
}

static struct hash hash_of(uint64_t inc, uint64_t seq)
{
	struct hash h = {{0}};

	if (seq) {
		bytes_put_u64(h.b, inc + seq);
		bytes_put_u64(h.b + sizeof(inc), seq);
	}
	return h;
}

static void deliver(struct log *log, struct step *step, const struct sent *s)
{
	const uint64_t inc = inc_of(s->device, s->nonce);
	struct bundle *b = calloc(1, sizeof(*b));

	assert_non_null(b);
	b->head = (struct bundle_head){.device = {{s->device}},
				       .nonce = s->nonce,
				       .inc = inc,
				       .seq = s->seq,
				       .prev = hash_of(inc, s->seq - 1),
				       .delta = vector_new(&s->saw, s->saw.seq != 0),
				       .lives = calloc(1, sizeof(*b->head.lives)),
				       .lives_count = s->life != 0};
	b->hash = hash_of(inc, s->seq);
	b->records = calloc(s->count, sizeof(*b->records));
	assert_true(b->head.lives && b->records);
	b->head.lives->inc = s->life;
	memcpy(b->records, s->records, s->count * sizeof(*b->records));
	b->count = s->count;
	OK(log_replay(log, step, b, 0, LOG_CAME));
}

static struct hash digest_logs(struct log *log)
{
	struct wr pages = {0};
	struct hash digest;

	for (enum log_section k = LOG_SECTION_LOGS; k <= LOG_SECTION_DOTS; k++)
		OK(log_pages_export(log,
				    &(struct log_export){
					    .section = k, .is_for_digest = true, .bytes = SIZE_MAX},
				    &pages));
	hash_blake(wr_view(&pages), &digest);
	wr_fini(&pages);
	return digest;
}

/* Apply bundles as the maker of a checkpoint does.  The order is a string of their indexes. */
static struct outcome compute(const struct sent *all, const char *order)
{
	struct outcome ret;
	struct wr hints = {0};
	enum err e = ERR_AGAIN;

	for (int pass = 0; e == ERR_AGAIN && pass < PASSES_MAX; pass++) {
		struct actions none = {0};
		struct step step = {.kv = kv_new_map(), .acts = &none, .replaying = true};
		struct view *view;
		struct log *log;

		logfix_new(step.kv, &folder, &view, &log);
		snapshot_skip_history(view);
		OK(log_pages_begin_pass(log, log, NULL, wr_view(&hints)));
		for (const char *k = order; *k; k++)
			deliver(log, &step, &all[*k - '0']);
		e = log_pages_end_pass(log, &hints);
		ret.logs = digest_logs(log);
		OK(pages_digest(view, SIZE_MAX, &ret.tree));
		OK(view_digest(view, &ret.shown));
		log_free(log);
		view_free(view);
		kv_free_map(step.kv);
		actions_fini(&none);
	}
	OK(e);
	wr_fini(&hints);
	return ret;
}

static bool orders_agree(const struct sent *all, const char *one, const char *other)
{
	const struct outcome a = compute(all, one), b = compute(all, other);
	const bool logs_agree = !memcmp(&a.logs, &b.logs, sizeof(a.logs));
	const bool trees_agree = !memcmp(&a.tree, &b.tree, sizeof(a.tree)) &&
				 !memcmp(&a.shown, &b.shown, sizeof(a.shown));

	if (!logs_agree || !trees_agree)
		print_error("the %s differ\n", trees_agree ? "logs" : "trees");
	return logs_agree && trees_agree;
}

/* ---- records ---- */

static struct record new_inode(enum inode_type type, struct dot dot)
{
	return (struct record){.kind = REC_INODE,
			       .dot = dot,
			       .t = dot.op,
			       .inode = {dot.inc, dot.op},
			       .ino = {.type = type,
				       .born = {dot.op, dot.inc},
				       .has_birth = type == TYPE_DIR,
				       .birth = {INODE_ROOT, bytes_text("dir")}}};
}

/* Return a record of any kind but REC_INODE. */
static struct record change(uint8_t kind, struct inode_id inode, struct dot dot)
{
	struct record r = {.kind = kind, .dot = dot, .t = dot.op, .inode = inode};

	if (kind == REC_LINK)
		r.link = (struct rec_link){.name = {dot.op, dot.inc, 0},
					   .has_place = true,
					   .place = {INODE_ROOT, bytes_text("file")}};
	else if (kind == REC_CONTENT)
		r.content.content = wr_view(&contents);
	else if (kind == REC_ATTR)
		r.attr = (struct attr_value){.field = ATTR_MODE, .mode = 0600};
	return r;
}

static struct record promotion(const struct record *version, struct dot dot)
{
	return (struct record){.kind = REC_INODE,
			       .dot = dot,
			       .t = dot.op,
			       .inode = hash_copy_id(version->inode, version->dot),
			       .ino = {.type = TYPE_FILE,
				       .born = {version->t, version->dot.inc},
				       .has_origin = true,
				       .origin_inode = version->inode,
				       .origin = {.dot = version->dot,
						  .t = version->t,
						  .in = {version->dot.inc, 1},
						  .content = version->content.content}}};
}

/* ---- tests ---- */

/* One log creates a file and a directory under a writer id.  The liar's log has not seen that. */
static void lie_about_unseen(uint8_t creator, uint64_t life)
{
	const struct inode_id file = {life, 1}, dir = {life, 4};
	const struct dot lie = {inc_of(LIAR, 1), 9};
	const struct record made[] = {
		new_inode(TYPE_FILE, (struct dot){life, 1}),
		change(REC_LINK, file, (struct dot){life, 2}),
		change(REC_CONTENT, file, (struct dot){life, 3}),
		new_inode(TYPE_DIR, (struct dot){life, 4}),
	};
	struct record lies[] = {new_inode(TYPE_DIR, lie),       promotion(&made[2], lie),
				change(REC_LINK, file, lie),    change(REC_CONTENT, file, lie),
				change(REC_ATTR, file, lie),    change(REC_ATTR, dir, lie),
				change(REC_DISCARD, file, lie), change(FUTURE_KIND, file, lie)};
	unsigned failed = 0;

	lies[0].ino.birth.parent = dir;
	for (size_t k = 0; k < ARRAY_LEN(lies); k++) {
		const struct sent all[] = {
			{creator, 2, 1, .life = life, .records = made, .count = ARRAY_LEN(made)},
			{LIAR, 1, 1, .records = &lies[k], .count = 1}};

		failed |= orders_agree(all, "01", "10") ? 0 : 1u << k;
	}
	assert_int_equal(failed, 0);
}

static void test_an_unseen_inode_of_another_device(void **state)
{
	(void)state;
	lie_about_unseen(HONEST, inc_of(HONEST, 2));
}

static void test_an_unseen_inode_with_the_id_of_the_own_log(void **state)
{
	(void)state;
	lie_about_unseen(LIAR, inc_of(LIAR, 1));
}

/* Two devices promote one version, and quote different values of an attribute under one stamp. */
static void test_an_attribute_is_misquoted(void **state)
{
	const uint64_t inc = inc_of(HONEST, 1);
	const struct inode_id file = {inc, 1};
	const struct record made[] = {new_inode(TYPE_FILE, (struct dot){inc, 1}),
				      change(REC_CONTENT, file, (struct dot){inc, 2})};
	const struct bytes key = bytes_text("user.key");
	const struct attr_value values[][2] = {
		{{ATTR_MODE, .mode = 0600}, {ATTR_MODE, .mode = 0777}},
		{{ATTR_OWNER, .owner = {1, 2}}, {ATTR_OWNER, .owner = {2, 1}}},
		{{ATTR_OWNER, .owner = {1, 1}}, {ATTR_OWNER, .owner = {1, 2}}},
		{{ATTR_TIMES, .mtime_ns = -1}, {ATTR_TIMES, .mtime_ns = 1}},
		{{ATTR_XATTR, .xattr = {key, bytes_text("a")}},
		 {ATTR_XATTR, .xattr = {key, bytes_text("b")}}},
		{{ATTR_XATTR, .xattr = {key, bytes_text("")}}, {ATTR_XATTR, .xattr.key = key}}};
	struct record truth = promotion(&made[1], (struct dot){inc, 4});
	struct record lie = promotion(&made[1], (struct dot){inc_of(LIAR, 1), 4});
	const struct sent all[] = {{HONEST, 1, 1, .records = made, .count = ARRAY_LEN(made)},
				   {HONEST, 1, 2, .records = &truth, .count = 1},
				   {LIAR, 1, 1, {inc, 1}, .records = &lie, .count = 1}};
	unsigned failed = 0;

	(void)state;
	truth.ino.attrs_count = lie.ino.attrs_count = 1;
	for (size_t k = 0; k < ARRAY_LEN(values); k++) {
		truth.ino.attrs = &(struct stamped_attr){.stamp = {3, inc}, .v = values[k][0]};
		lie.ino.attrs = &(struct stamped_attr){.stamp = {3, inc}, .v = values[k][1]};
		failed |= orders_agree(all, "012", "021") ? 0 : 1u << k;
	}
	assert_int_equal(failed, 0);
}

enum use { EDIT, WRITE_BESIDE, DROP, PROMOTE, REMOVE, USES };
enum { USE_OP = 7 };

/* Return a record about the promoted copy that a link record has named. */
static struct record use_copy(enum use use, const struct record *link, struct record *version)
{
	const struct dot dot = {version->dot.inc, USE_OP};
	struct record r = change(REC_CONTENT, link->inode, dot);

	if (use == PROMOTE) {
		struct record quoted = *version;

		quoted.inode = link->inode;
		return promotion(&quoted, dot);
	}
	if (use == REMOVE) {
		r = change(REC_LINK, link->inode, dot);
		r.link = (struct rec_link){
			.name = link->link.name, .has_prev = true, .prev = link->link.place};
		return r;
	}
	r.content.bases = &version->dot;
	r.content.bases_count = use != WRITE_BESIDE;
	r.content.dropped = use == DROP;
	if (use == DROP)
		r.content.content = (struct bytes){NULL, 0};
	return r;
}

enum misquote {
	OTHER_BYTES = 1,
	FALSE_BUNDLE = 2,
	FALSE_VECTOR = 4,
	SAME_STAMP = 8,
	MISQUOTES = 16
};

/* A device promotes a replaced version and uses the copy, while a liar promotes it too. */
static bool misquote_agrees(enum use use, unsigned how)
{
	const uint64_t inc = inc_of(HONEST, 1), other = inc_of(OTHER, 1), liar = inc_of(LIAR, 1);
	const struct inode_id file = {other, 1};
	const struct record made = new_inode(TYPE_FILE, (struct dot){other, 1});
	struct record versions[] = {change(REC_CONTENT, file, (struct dot){inc, 2}),
				    change(REC_CONTENT, file, (struct dot){inc, 3})};
	const struct record truth[] = {
		promotion(&versions[0], (struct dot){inc, 4}),
		change(REC_LINK, hash_copy_id(file, versions[0].dot), (struct dot){inc, 5})};
	const struct record used = use_copy(use, &truth[1], &versions[0]);
	struct record lie = promotion(&versions[0], (struct dot){liar, 9});
	const struct sent all[] = {{OTHER, 1, 1, .records = &made, .count = 1},
				   {HONEST, 1, 1, {other, 1}, .records = versions, .count = 2},
				   {HONEST, 1, 2, .records = truth, .count = 2},
				   {HONEST, 1, 3, .records = &used, .count = 1},
				   {LIAR, 1, 1, {inc, 1}, .records = &lie, .count = 1}};
	struct vector *future = vector_new(&(struct where){inc, 3}, 1);
	struct wr lesser = {0};

	versions[1].content.bases = &versions[0].dot;
	versions[1].content.bases_count = 1;
	manifest_inline(&lesser, bytes_text("lies"));
	if (how & OTHER_BYTES)
		lie.ino.origin.content = wr_view(&lesser);
	if (how & FALSE_BUNDLE)
		lie.ino.origin.in = (struct where){liar, 1};
	if (how & FALSE_VECTOR)
		lie.ino.origin.vec = future;
	if (how & SAME_STAMP)
		lie.ino.born.t = lie.ino.origin.t = used.t;
	const bool agree =
		orders_agree(all, "01234", "01243") && orders_agree(all, "01234", "01423");

	vector_unref(future);
	wr_fini(&lesser);
	return agree;
}

static void test_a_version_is_misquoted(void **state)
{
	unsigned failed = 0;

	(void)state;
	for (enum use use = EDIT; use < USES; use++) {
		for (unsigned how = 0; how < MISQUOTES; how++) {
			if (misquote_agrees(use, how))
				continue;
			print_error("use %u, misquote %u\n", use, how);
			failed++;
		}
	}
	assert_int_equal(failed, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_unseen_inode_of_another_device),
		cmocka_unit_test(test_an_unseen_inode_with_the_id_of_the_own_log),
		cmocka_unit_test(test_an_attribute_is_misquoted),
		cmocka_unit_test(test_a_version_is_misquoted),
	};

	manifest_inline(&contents, bytes_text("text"));
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);

	wr_fini(&contents);
	return failed;
}
