// SPDX-License-Identifier: MIT
/* fill_judge.c - move the ignored entries of a fresh copy: see fill_judge.h */
#include "fuse/union/fill_judge.h"
#include "base/cleanup.h"
#include "fuse/union/cross.h"
#include "os/thread.h"
#include "replica/parts/fs/node_local.h"
#include "store/suspect.h"
#include <stdatomic.h>

#define BATCH_MAX 64 /* files that are moved with one flush */

struct fill_judge {
	pthread_t thread;
	pthread_mutex_t lock; /* no lock is taken after it */
	pthread_cond_t wake;
	uint64_t question; /* that the thread has not taken yet, or 0 */
	bool has_thread, is_stopping;
	struct shown batch[BATCH_MAX]; /* of the thread */
};

enum finding { NO_MORE_ENTRIES, STAYS_SHARED, IS_IGNORED };

/* Find an entry that the replica allows to move, and append its path. */
static bool locate(struct unionfs *u, struct inode_id inode, struct shown *ret, struct wr *path)
{
	if (inode_none(inode) || trees_find(u->trees, inode, 0, ret) ||
	    trees_path(u->trees, ret->at, path))
		return false;
	wr_raw(path, ret->name, ret->name_len);
	wr_u8(path, 0);
	return !path->bad;
}

static enum finding judge_entry(struct unionfs *u, uint32_t index, struct shown *ret)
{
	struct inode_id inode;
	auto_wr path = {0};
	struct ruling r;

	trees_lock(u->trees);
	const bool exists = node_local_get_fill_entry(host_node(u->host), index, &inode);
	const bool may_move = exists && locate(u, inode, ret, &path);

	trees_unlock(u->trees);
	if (!may_move)
		return exists ? STAYS_SHARED : NO_MORE_ENTRIES;
	/* Judge it as a new name, so that a shared repository stays whole. */
	rules_judge_path(u->rules, wr_view(&path), ret->type == TYPE_DIR, true, &r);
	if (r.is_file_removed) /* git has switched to a branch without it, which may track the
				  entry. */
		return STAYS_SHARED;
	return r.ignored && !r.fixed && r.build == RULING_NO_BUILD ? IS_IGNORED : STAYS_SHARED;
}

/* Move the ignored entries except directories.  Returns the number of all entries. */
static uint32_t move_files(struct unionfs *u)
{
	struct shown *batch = u->fill_judge->batch;
	enum err results[BATCH_MAX];
	uint32_t count = 0;

	for (uint32_t index = 0;; index++) {
		const enum finding finding = judge_entry(u, index, &batch[count]);

		if (finding == IS_IGNORED && batch[count].type != TYPE_DIR)
			count++;
		if (count == BATCH_MAX || (count && finding == NO_MORE_ENTRIES)) {
			cross_files_in_place(u, batch, count, results);
			count = 0;
		}
		if (finding == NO_MORE_ENTRIES)
			return index;
	}
}

static bool has_shared_entries(struct unionfs *u, struct inode_id dir)
{
	struct shown entry;

	host_lock(u->host);
	const enum err e = view_next(node_view(host_node(u->host)), dir, bytes_text(""), &entry);

	host_unlock(u->host);
	return e != ERR_NOENT;
}

static void judge_fill(struct unionfs *u)
{
	struct inode_id copy;
	struct shown dir;

	/* A directory was made before its entries, and must move after them. */
	for (uint32_t index = move_files(u); index--;)
		if (judge_entry(u, index, &dir) == IS_IGNORED && dir.type == TYPE_DIR &&
		    !has_shared_entries(u, dir.id))
			(void)!cross_dir_in_place(u, &dir, &copy);
}

/* If this fails, the replica ends the fill after a while. */
static void answer(struct unionfs *u, uint64_t question)
{
	(void)!host_step(u->host, &(struct event){.kind = EV_IGNORING,
						  .ignoring = {IGNORING_JUDGED, question}});
}

/* Wait for the next question.  Returns 0 if there is none, and the mount stops. */
static uint64_t take_question(struct fill_judge *j)
{
	pthread_mutex_lock(&j->lock);
	while (!j->question && !j->is_stopping)
		pthread_cond_wait(&j->wake, &j->lock);
	const uint64_t question = j->question;

	j->question = 0;
	pthread_mutex_unlock(&j->lock);
	return question;
}

static void *judge_thread(void *arg)
{
	struct unionfs *u = arg;

	thread_name("ignore-copies");
	for (uint64_t question; (question = take_question(u->fill_judge));) {
		judge_fill(u);
		answer(u, question);
		/* Ask at once for rules that came meanwhile, while this thread still runs. */
		if (!u->judges_fills)
			(void)!host_step(u->host, &(struct event){.kind = EV_FLUSH_APPENDS});
	}
	return NULL;
}

void fill_judge_ask(struct unionfs *u, uint64_t question)
{
	struct fill_judge *j = u->fill_judge;

	assert(question);
	pthread_mutex_lock(&j->lock);
	if (!j->has_thread && !j->is_stopping)
		j->has_thread = suspect_thread(&j->thread, judge_thread, u);
	j->question = MAX(j->question, question);
	pthread_cond_signal(&j->wake);
	pthread_mutex_unlock(&j->lock);
}

void fill_judge_stop(struct unionfs *u)
{
	struct fill_judge *j = u->fill_judge;

	if (!atomic_exchange(&u->judges_fills, false))
		return;
	(void)!host_step(u->host, &(struct event){.kind = EV_FLUSH_APPENDS});
	pthread_mutex_lock(&j->lock);
	j->is_stopping = true;
	pthread_cond_signal(&j->wake);
	pthread_mutex_unlock(&j->lock);
	if (j->has_thread)
		pthread_join(j->thread, NULL);
}

enum err fill_judge_init(struct unionfs *u)
{
	struct fill_judge *j = calloc(1, sizeof(*j));

	if (!j)
		return fail(ERR_NOMEM);
	pthread_mutex_init(&j->lock, NULL);
	pthread_cond_init(&j->wake, NULL);
	u->fill_judge = j;
	u->judges_fills = true;
	return ERR_OK;
}

void fill_judge_fini(struct unionfs *u)
{
	struct fill_judge *j = u->fill_judge;

	if (!j)
		return;
	assert(!j->has_thread || j->is_stopping);
	pthread_cond_destroy(&j->wake);
	pthread_mutex_destroy(&j->lock);
	free(j);
}
