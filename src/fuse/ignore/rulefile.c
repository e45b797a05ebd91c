// SPDX-License-Identifier: MIT
/*
 * rulefile.c - one file of ignore rules, as it was last read
 *
 * Contents arrive on demand, so the newest version may be unreadable.  The last rules that were
 * read then stay in force.
 */
#include "fuse/ignore/rulefile.h"
#include "base/hash.h"
#include "fuse/ignore/namehistory.h"
#include "os/clock.h"
#include "os/report.h"
#include <stdio.h>
#include <stdlib.h>

void rulefile_fini(struct rulefile *f)
{
	ignore_free(f->list);
	wr_fini(&f->text);
	*f = (struct rulefile){0};
}

struct rulefile_version rulefile_version_of(struct trees *t, const struct shown *s)
{
	struct node_stat st;

	if (s->type != TYPE_FILE || node_stat(trees_node(t, s->id), s->id, 0, &st))
		return (struct rulefile_version){.is_no_file = s->type != TYPE_FILE};
	return (struct rulefile_version){
		.inode = s->id, .file = s->file, .dot = st.a.version, .is_unsealed = st.unsealed};
}

struct rulefile_version rulefile_find(struct trees *t, struct inode_id dir, const char *name)
{
	struct shown s;

	if (trees_lookup(t, dir, bytes_text(name), &s))
		return (struct rulefile_version){0};
	return rulefile_version_of(t, &s);
}

bool rulefile_exists(const struct rulefile_version *v)
{
	return !inode_none(v->inode) || v->is_no_file;
}

static bool is_same_version(const struct rulefile_version *a, const struct rulefile_version *b)
{
	return inode_equal(a->inode, b->inode) && dot_compare(a->dot, b->dot) == 0 &&
	       a->is_no_file == b->is_no_file;
}

enum err rulefile_set(struct rulefile *f, struct bytes text, const struct rulefile_version *v)
{
	struct ignore *list = ignore_parse(text);
	struct wr copy = {0};

	wr_bytes(&copy, text);
	if (!list || copy.bad) {
		ignore_free(list);
		wr_fini(&copy);
		return fail(ERR_NOMEM);
	}
	ignore_free(f->list);
	wr_fini(&f->text);
	f->list = list;
	f->text = copy;
	f->read = *v;
	return ERR_OK;
}

enum err rulefile_read(struct host *h, struct inode_id inode, uint8_t *buf, uint32_t *len)
{
	return rulefile_read_some(h, inode, buf, RULEFILE_READ_MAX, len);
}

enum err rulefile_read_some(struct host *h, struct inode_id inode, uint8_t *buf, uint32_t max,
			    uint32_t *len)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = inode};
	enum err e = host_step(h, &ev);

	if (e)
		return e;
	e = host_read(h, ev.open.file, 0, max, HOST_TAG_DAEMON, false, buf, len);
	(void)!host_release(h, ev.open.file, false);
	return e;
}

static enum err take_text(struct rulefile *f, struct bytes text, const struct rulefile_version *v,
			  enum rulefile_change *ret)
{
	if (bytes_equal(text, wr_view(&f->text))) {
		if (!is_same_version(v, &f->read) || v->is_unsealed != f->read.is_unsealed)
			*ret = RULEFILE_NEW_VERSION;
		f->read = *v;
		return ERR_OK;
	}
	const enum err e = rulefile_set(f, text, v);

	if (!e)
		*ret = RULEFILE_NEW_TEXT;
	return e;
}

static enum err load(struct rulefile *f, struct trees *t, const struct rulefile_version *v,
		     enum rulefile_change *ret)
{
	uint8_t *buf = malloc(RULEFILE_READ_MAX);
	uint32_t len = 0;

	if (!buf)
		return fail(ERR_NOMEM);
	enum err e = inode_none(v->inode)
			     ? ERR_OK
			     : rulefile_read(trees_host(t, v->inode), v->inode, buf, &len);

	if (!e)
		e = take_text(f, (struct bytes){buf, len}, v, ret);
	free(buf);
	return e;
}

void rulefile_fetch(const struct rulefile *f, struct trees *t)
{
	struct event ev = {.kind = EV_FETCH, .by_daemon = true, .hold.inode = f->absent.file};

	if (f->error && !inode_none(f->absent.file))
		(void)!host_step(trees_host(t, f->absent.file), &ev);
}

enum rulefile_change rulefile_update(struct rulefile *f, struct trees *t,
				     const struct rulefile_version *v)
{
	const bool is_read =
		is_same_version(v, &f->read) && !v->is_unsealed && !f->read.is_unsealed;
	enum rulefile_change change = RULEFILE_SAME;

	f->is_removed = false;
	f->error = is_read ? ERR_OK : load(f, t, v, &change);
	if (f->error && !is_same_version(v, &f->absent)) {
		f->absent = *v;
		f->wait_until_usec = clock_usec() + RULEFILE_WAIT_MS * UINT64_C(1000);
		rulefile_fetch(f, t);
	}
	return change;
}

bool rulefile_outlive(struct rulefile *f, struct trees *t, struct inode_id dir)
{
	if (ignore_is_empty(f->list))
		return false;
	if (namehistory_was_empty(t, dir,
				  IGNORE_FILE_NAME)) /* and was removed before it was read */
		return false;
	f->is_removed = true;
	f->error = ERR_OK;
	return true;
}

bool rulefile_problem(const struct rulefile *f, char ret[RULEFILE_PROBLEM_MAX])
{
	if (f->is_removed) /* There is nothing to correct. */
		return false;
	/* While decisions wait for the contents, nothing is shared by mistake. */
	if (f->error && clock_usec() < f->wait_until_usec)
		return false;
	if (f->error) {
		(void)snprintf(ret, RULEFILE_PROBLEM_MAX,
			       "its newest version cannot be read (%s), so new files below it stay "
			       "on this computer for now",
			       f->error == ERR_AGAIN ? "it has not been fetched yet"
						     : err_text(f->error));
		return true;
	}
	const char *problem =
		f->read.is_no_file ? "it is not a regular file" : ignore_problem(f->list);

	if (!problem[0])
		return false;
	(void)snprintf(ret, RULEFILE_PROBLEM_MAX, "%s", problem);
	return true;
}

bool rulefile_take_problem(struct rulefile *f, char ret[RULEFILE_PROBLEM_MAX])
{
	const uint64_t before = f->logged;

	f->logged = rulefile_problem(f, ret) ? hash_xxh(bytes_text(ret), 0) : 0;
	return f->logged && f->logged != before;
}

void rulefile_log(struct trees *t, const char *path, const char *problem)
{
	report(REPORT_WARN, "an ignore file does not apply in full: %s: %s (store %s)", path,
	       problem, host_store(trees_host(t, INODE_ROOT)));
}
