// SPDX-License-Identifier: MIT
/* fuzz_checkpoint.c - heads, parts, reports and messages; a cut followed by a page of logs */
#include "fake_suite.h"
#include "recode.h"
#include "replica/oplog/log_pages.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct logs {
	struct kv *kv;
	struct view *view;
	struct log *log;
};

static enum err import(struct logs *l, const struct vector *cut, struct bytes page)
{
	static const struct folder_id folder;

	l->kv = kv_new_map();
	l->view = view_new(l->kv, &(struct view_hooks){.arg = NULL});
	l->log = log_new(l->kv, l->view, &folder);
	enum err e = log_pages_import_begin(l->log, 1, cut, cut);

	if (!e)
		e = log_pages_import(l->log, page);
	return e ? e : log_pages_import_end(l->log);
}

static void logs_fini(struct logs *l)
{
	log_free(l->log);
	view_free(l->view);
	kv_free_map(l->kv);
}

static void export_all(struct log *log, const struct vector *cut, struct wr *pages)
{
	for (int section = LOG_SECTION_LOGS; section <= LOG_SECTION_DOTS; section++) {
		struct log_export x = {
			.section = (enum log_section)section, .seen = cut, .bytes = 64};
		enum err e;

		do
			e = log_pages_export(log, &x, pages);
		while (e == ERR_AGAIN);
		assert(!e);
	}
}

static void try_logs(struct bytes input)
{
	struct rd r = rd_of(input);
	struct logs first, second;
	struct wr pages = {0};
	struct vector *cut;

	if (vector_decode(&r, &cut))
		return;
	if (!import(&first, cut, (struct bytes){r.at, rd_left(&r)})) {
		export_all(first.log, cut, &pages);
		const enum err e = import(&second, cut, wr_view(&pages));

		assert(!e);
		logs_fini(&second);
	}
	logs_fini(&first);
	wr_fini(&pages);
	vector_unref(cut);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};

	seal_use_fake(true);
	recode_alike(recode_checkpoint_head, input);
	recode_alike(recode_checkpoint_part, input);
	recode_alike(recode_checkpoint_report, input);
	recode_alike(recode_checkpoint_message, input);
	try_logs(input);
	return 0;
}
