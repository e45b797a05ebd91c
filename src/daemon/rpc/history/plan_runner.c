// SPDX-License-Identifier: MIT
/* plan_runner.c - execute the plans of replica/plans: the waiting and the I/O, and no decision */
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/file_load.h"
#include "daemon/rpc/history/source_fetch.h"
#include "folder/hosthistory.h"

#define WRITE_BYTES (1u << 20)
/* The wait for the next block of a fetch, and for a saved file to become a version. */
#define STORE_WAIT ((struct eventcount_limits){.timeout_ms = 20000, .rest_ms = 20})

struct run {
	struct host *host;
	struct plan_actions *list;
	uint64_t fetched; /* the open version, whose blocks no collection drops; or 0 */
	struct event event;
	enum err result; /* of the last attempt to step it */
};

static enum err fetch(struct run *run, const struct plan_action *action)
{
	struct event open = {
		.kind = EV_OPEN,
		.open = {.inode = action->version.file, .version = action->version.dot}};

	assert(!run->fetched);
	const enum err e = host_step(run->host, &open);

	if (e)
		return e;
	run->fetched = open.open.file;
	if (run->list->fetches_source)
		return source_fetch(run->host, run->list, run->fetched, STORE_WAIT);
	return file_load(run->host, run->fetched, false, STORE_WAIT);
}

static enum err write_all(struct host *h, const struct event *made, struct bytes data)
{
	for (size_t off = 0; off < data.len; off += WRITE_BYTES) {
		struct event write = {.kind = EV_WRITE,
				      .write = {.file = made->make.file, .off = off}};
		const struct bytes part = {data.at + off, MIN(data.len - off, WRITE_BYTES)};
		const enum err e = host_write(h, made->make.inode, part, &write);

		if (e)
			return e;
	}
	return ERR_OK;
}

static bool is_saved(void *arg)
{
	const struct run *run = arg;

	host_lock(run->host);
	const bool is_written = node_is_written(host_node(run->host), run->list->inode);

	host_unlock(run->host);
	return !is_written;
}

static enum err save(struct run *run, const struct plan_action *action)
{
	const struct place at = plan_actions_place(run->list);
	struct event make = {.kind = EV_MAKE,
			     .by_daemon = true,
			     .make = {.dir = at.parent,
				      .name = at.name,
				      .what = {.type = TYPE_FILE, .mode = action->save.mode},
				      .open = true,
				      .write = true}};
	enum err e = host_step(run->host, &make);

	if (e)
		return e;
	run->list->inode = make.make.inode;
	e = write_all(run->host, &make, action->save.data);
	const enum err released = host_release(run->host, make.make.file, true);

	if (e || released)
		return e ? e : released;
	return host_wait(run->host, STORE_WAIT, is_saved, run) ? ERR_OK : fail(ERR_TIMEDOUT);
}

static enum err prepare(void *arg, struct node *n)
{
	struct run *run = arg;

	return plan_actions_prepare(run->list, n, &run->event);
}

static bool try_step(void *arg)
{
	struct run *run = arg;

	run->event = (struct event){.kind = EV_TICK}; /* prepare() writes the real one */
	run->result = host_step_if(run->host, &run->event, prepare, run);
	if (run->result == ERR_AGAIN && host_lacks_space(run->host))
		run->result = fail(ERR_NOSPC); /* The file will not become a version. */
	return run->result != ERR_AGAIN;
}

static enum err run_action(struct run *run, const struct plan_action *action)
{
	if (action->kind == PLAN_FETCH)
		return fetch(run, action);
	if (action->kind == PLAN_FLUSH)
		return files_pack_sync(host_files(run->host));
	if (action->kind == PLAN_READ)
		return host_read_version(run->host, action->version.file, action->version.dot,
					 action->version.size_max, &run->list->data);
	if (action->kind == PLAN_SAVE)
		return save(run, action);
	if (!host_wait(run->host, PLAN_RUNNER_OPEN_WAIT, try_step, run))
		return fail(ERR_BUSY);
	return run->result;
}

void plan_runner_run_actions(struct host *h, struct plan_actions *list)
{
	struct run run = {.host = h, .list = list};

	for (const struct plan_action *action; (action = plan_actions_next(list));)
		plan_actions_complete(list, &run.event, run_action(&run, action));
	const enum err released = run.fetched ? host_release(h, run.fetched, false) : ERR_OK;

	if (!list->error)
		list->error = released;
}

bool plan_runner_step(struct host *h, struct staged_plan *plan)
{
	const struct plan_context cx = hosthistory_context(h);

	host_lock(h);
	hosthistory_set_yielding(h, plan->may_yield);
	const bool has_actions = staged_plan_advance(plan, &cx);

	hosthistory_unlock(h);
	if (has_actions)
		plan_runner_run_actions(h, &plan->actions);
	return has_actions;
}

void plan_runner_run(struct host *h, struct staged_plan *plan)
{
	while (plan_runner_step(h, plan))
		continue;
}

enum err plan_runner_fetch(struct host *h, struct inode_id file, struct dot version)
{
	auto_plan_actions list = {0};

	plan_actions_fetch(&list, file, version);
	plan_runner_run_actions(h, &list);
	return list.error;
}
