// SPDX-License-Identifier: MIT
/* loop_run.c - create, run and end the loop; its timer and its signals */
#include "folder/loop/loop_impl.h"
#include "folder/loop/loop_reach.h"
#include <signal.h>
#include <unistd.h>

/* ---- time ---- */

static void on_news(uv_poll_t *p, int status, int events)
{
	struct loop *l = p->data;
	int fd;

	(void)events;
	const bool routes_changed = uv_fileno((uv_handle_t *)p, &fd) == 0 &&
				    machine_heard((enum machine_news)(p - l->news), fd);

	if (status < 0) /* there was too much of it, at which libuv stops */
		(void)uv_poll_start(p, UV_READABLE, on_news);
	loop_look_around(l, routes_changed);
	(void)uv_async_send(&l->wake); /* the clock may have been set */
}

static void on_beat(uv_timer_t *t)
{
	struct loop *l = t->data;
	uint64_t wait = UINT64_MAX;
	struct folder *f;

	if (l->ending)
		return;
	for (uint32_t i = 0; (f = loop_at(l, i)); i++) {
		host_tick(f->host);
		loop_refresh_seen(l, f);
		loop_offers_note_roster(l, f);
		loop_reach_tick(l, f);
		loop_link_tell_stop(l, f);
		loop_link_catch_up(l, f);
		int due = host_timeout(f->host);

		if (due >= 0)
			wait = MIN(wait, (uint64_t)MAX(due, 1));
		loop_put(l, f);
	}
	if (wait == UINT64_MAX)
		(void)uv_timer_stop(t);
	else
		(void)uv_timer_start(t, on_beat, wait, 0);
}

/* ---- the loop ---- */

static void on_wake(uv_async_t *a)
{
	struct loop *l = a->data;

	loop_run_jobs(l);
	loop_announce_changes(l);
	on_beat(&l->beat);
}

static void on_signal(uv_signal_t *s, int number)
{
	struct loop *l = s->data;

	if (l->c.signalled)
		l->c.signalled(l->c.arg, number);
}

static enum err handles(struct loop *l)
{
	static const int numbers[3] = {SIGTERM, SIGINT, SIGHUP};

	if (uv_async_init(&l->uv, &l->wake, on_wake) || uv_timer_init(&l->uv, &l->beat))
		return fail(ERR_IO);
	l->wake.data = l->beat.data = l;
	if (uv_timer_start(&l->beat, on_beat, 1, 0))
		return fail(ERR_IO);
	for (int i = 0; i < 3; i++) {
		if (uv_signal_init(&l->uv, &l->signals[i]) ||
		    uv_signal_start(&l->signals[i], on_signal, numbers[i]))
			return fail(ERR_IO);
		l->signals[i].data = l;
	}
	for (enum machine_news what = 0; what < MACHINE_NEWS; what++) {
		int fd;

		if (machine_watch(what, &fd))
			continue; /* peers are found all the same, only later */
		if (uv_poll_init(&l->uv, &l->news[what], fd) ||
		    uv_poll_start(&l->news[what], UV_READABLE, on_news))
			return fail(ERR_IO);
		l->news[what].data = l;
	}
	return ERR_OK;
}

enum err loop_new(const struct loop_config *c, struct loop **ret)
{
	struct loop *l = calloc(1, sizeof(*l));

	if (!l)
		return fail(ERR_NOMEM);
	const struct link_ops ops = loop_link_ops(l);

	l->c = *c;
	(void)snprintf(l->device_name, sizeof(l->device_name), "%s", c->device_name);
	l->jobs_last = &l->jobs;
	l->next_no = 1;
	(void)pthread_mutex_init(&l->mutex, NULL);
	(void)pthread_cond_init(&l->changed, NULL);
	if (uv_loop_init(&l->uv)) {
		free(l);
		return fail(ERR_NOMEM);
	}
	enum err e = handles(l);

	if (!e)
		e = link_new(&l->uv, c->device, &ops, &l->link);
	if (!e)
		e = loop_link_enable_circuits(l);
	if (e)
		return e; /* the program ends; half a loop cannot be taken down without running */
	link_report_progress(l->link, loop_link_progress);
	*ret = l;
	return ERR_OK;
}

void loop_run(struct loop *l)
{
	loop_lock(l);
	l->running = true;
	loop_unlock(l);
	(void)uv_run(&l->uv, UV_RUN_DEFAULT);
	loop_lock(l);
	l->running = false;
	loop_unlock(l);
	loop_run_jobs(l);
}

enum err loop_run_beside(struct loop *l, void *(*work)(void *arg), void *arg, pthread_t *ret)
{
	l->running = true;
	if (pthread_create(ret, NULL, work, arg)) {
		l->running = false;
		return fail(ERR_NOMEM);
	}
	loop_run(l);
	return ERR_OK;
}

/* The link is down: nothing but our own handles keeps the loop alive. */
static void on_link_freed(void *arg)
{
	struct loop *l = arg;

	uv_close((uv_handle_t *)&l->wake, NULL);
	uv_close((uv_handle_t *)&l->beat, NULL);
	for (int i = 0; i < 3; i++)
		uv_close((uv_handle_t *)&l->signals[i], NULL);
}

static enum err end_job(void *arg)
{
	struct loop *l = arg;

	l->ending = true;
	(void)uv_timer_stop(&l->beat);
	for (int i = 0; i < MACHINE_NEWS; i++) {
		int fd;

		if (!l->news[i].data || uv_fileno((uv_handle_t *)&l->news[i], &fd))
			continue;
		uv_close((uv_handle_t *)&l->news[i], NULL);
		(void)close(fd);
	}
	loop_reach_end(l);
	link_free(l->link, on_link_freed, l);
	return ERR_OK;
}

void loop_end(struct loop *l)
{
	if (loop_call(l, end_job, l))
		report(REPORT_WARN, "cannot stop the network thread");
}

void loop_free(struct loop *l)
{
	if (!l)
		return;
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX; i++)
		assert(!l->folders[i]);
	loop_reach_free(l);
	(void)uv_loop_close(&l->uv);
	(void)pthread_cond_destroy(&l->changed);
	(void)pthread_mutex_destroy(&l->mutex);
	free(l);
}
