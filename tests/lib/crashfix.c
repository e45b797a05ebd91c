// SPDX-License-Identifier: MIT
/* crashfix.c - see crashfix.h */
#include "crashfix.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/rng.h"
#include "os/clock.h"
#include "os/rand.h"
#include "os/report.h"
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#undef fail

#define OK(call) must((call), #call)
#define CONTENT_MAX 65536

const char *const crashfix_names[OPERATIONS] = {"create", "write", "fsync",    "rename", "unlink",
						"mkdir",  "link",  "truncate", "close"};
unsigned crashfix_patience_ms = 60000;
static char top[64], store[80];
static struct sign_pair device;

static void must(enum err e, const char *what)
{
	if (!e)
		return;
	fprintf(stderr, "%s: %s\n", what, err_text(e));
	abort();
}

enum err crashfix_open_with(struct host_config c, struct host **ret)
{
	c.store = store;
	c.device = &device;
	c.device_name = "tester";
	return host_open(&c, ret);
}

enum err crashfix_open(struct host **ret)
{
	return crashfix_open_with((struct host_config){0}, ret);
}

const char *crashfix_store(void)
{
	return store;
}

/* ---- what programs do ---- */

static enum err find(struct host *h, const char *name, struct inode_id *ret)
{
	struct shown s;

	host_lock(h);
	enum err e = view_lookup(node_view(host_node(h)), INODE_ROOT, bytes_text(name), &s);
	host_unlock(h);
	if (!e)
		*ret = s.id;
	return e;
}

static enum err make(struct program *p, const char *name, enum inode_type type)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.dir = INODE_ROOT;
	ev.make.name = bytes_text(name);
	ev.make.what = (struct make){.type = type, .mode = type == TYPE_DIR ? 0755 : 0644};
	enum err e = host_step(p->h, &ev);
	if (!e && type == TYPE_FILE) {
		p->inode = ev.make.inode;
		p->name = name;
	}
	return e;
}

static enum err close_file(struct program *p)
{
	uint64_t file = p->file;

	p->file = 0;
	return file ? host_release(p->h, file, true) : ERR_NOENT;
}

static enum err write_file(struct program *p, uint64_t off, size_t len, char fill)
{
	struct event ev = {.kind = EV_OPEN};
	static char data[8192];
	enum err e = ERR_OK;

	memset(data, fill, sizeof(data));
	for (size_t k = 0; k < len; k += 100)
		data[k] = (char)('0' + k / 100 % 10);
	if (!p->file) {
		ev.open.inode = p->inode;
		ev.open.write = true;
		e = host_step(p->h, &ev);
		p->file = e ? 0 : ev.open.file;
	}
	ev = (struct event){.kind = EV_WRITE};
	if (!e)
		e = host_data(p->h, (struct bytes){(uint8_t *)data, len}, &ev);
	ev.write.file = p->file;
	ev.write.off = off;
	return e ? e : host_step(p->h, &ev);
}

static enum err rename_file(struct program *p)
{
	struct event ev = {.kind = EV_RENAME};

	ev.rename.from_dir = ev.rename.to_dir = INODE_ROOT;
	ev.rename.from = bytes_text(p->name);
	ev.rename.to = bytes_text("b");
	enum err e = strcmp(p->name, "b") == 0 ? ERR_NOENT : host_step(p->h, &ev);
	if (!e)
		p->name = "b";
	return e;
}

static enum err on_names(struct program *p, enum operation what)
{
	struct event ev = {.kind = EV_UNLINK};

	ev.name.dir = INODE_ROOT;
	ev.name.name = bytes_text("a");
	if (what == DO_LINK) {
		ev = (struct event){.kind = EV_LINK};
		ev.link.inode = p->inode;
		ev.link.dir = INODE_ROOT;
		ev.link.name = bytes_text("l");
	} else if (what == DO_TRUNCATE) {
		ev = (struct event){.kind = EV_TRUNCATE};
		ev.truncate.inode = p->inode;
		ev.truncate.file = p->file;
		ev.truncate.size = 10;
	}
	return host_step(p->h, &ev);
}

/* Until all is sealed, as the daemon does it: what failed is tried again by a tick. */
static bool settle(struct host *h)
{
	bool idle = false;

	for (unsigned k = 0; !idle && k < crashfix_patience_ms / 100; k++) {
		idle = host_settle(h, 100);
		if (!idle && witness_failed())
			return false; /* what is tried again is tried in its own time */
		if (!idle)
			host_tick(h);
	}
	return idle;
}

enum err crashfix_do(struct program *p, enum operation what)
{
	if (!p->name) {
		enum err e = find(p->h, "a", &p->inode);

		if (e)
			return e;
		p->name = "a";
	}
	switch (what) {
	case DO_CREATE:
		return p->file ? ERR_EXIST : make(p, "n", TYPE_FILE);
	case DO_WRITE:
		return write_file(p, 1000, 6000, 'w');
	case DO_FSYNC:
		return host_fsync(p->h);
	case DO_RENAME:
		return rename_file(p);
	case DO_MKDIR:
		return make(p, "e", TYPE_DIR);
	case DO_CLOSE:
		if (!p->file)
			return ERR_NOENT;
		if (close_file(p))
			return ERR_IO;
		return settle(p->h) ? ERR_OK : ERR_AGAIN;
	case DO_UNLINK:
	case DO_LINK:
	case DO_TRUNCATE:
	case OPERATIONS:
		break;
	}
	return on_names(p, what);
}

/* ---- what there is ---- */

struct text {
	char *at;
	size_t size, len;
};
static void say(struct text *t, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void say(struct text *t, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	int n = vsnprintf(t->at + t->len, t->size - t->len, format, args);
	va_end(args);
	assert(n >= 0 && (size_t)n < t->size - t->len);
	t->len += (size_t)n;
}

static void show_file(struct host *h, struct inode_id inode, struct text *t)
{
	static uint8_t buf[CONTENT_MAX];
	struct event ev = {.kind = EV_OPEN};
	uint32_t done = 0;

	ev.open.inode = inode;
	enum err e = host_step(h, &ev);
	if (!e)
		e = host_read(h, ev.open.file, 0, sizeof(buf), 0, true, buf, &done);
	if (e)
		say(t, " cannot be read: %s", err_text(e));
	else
		say(t, " %u bytes %016llx", done,
		    (unsigned long long)hash_xxh((struct bytes){buf, done}, 0));
	if (ev.open.file && host_release(h, ev.open.file, false))
		say(t, ", cannot be closed");
}

static void show_folder(struct host *h, struct inode_id dir, const char *path, struct text *t)
{
	struct shown s = {.name_len = 0};
	struct node_stat st;
	char inner[300];

	for (;;) {
		uint8_t after[NAME_BYTES_MAX];
		struct bytes from = {after, s.name_len};

		memcpy(after, s.name, s.name_len);
		host_lock(h);
		enum err e = view_next(node_view(host_node(h)), dir, from, &s);
		if (!e)
			e = node_stat(host_node(h), s.id, 0, &st);
		host_unlock(h);
		if (e == ERR_NOENT)
			return;
		if (e) {
			say(t, "%s: cannot be listed: %s\n", path, err_text(e));
			return;
		}
		(void)snprintf(inner, sizeof(inner), "%s/%.*s", path, s.name_len, s.name);
		say(t, "%s: type %d mode %o size %llu", inner, (int)s.type, st.a.mode,
		    (unsigned long long)st.size);
		if (s.type == TYPE_FILE)
			show_file(h, s.id, t);
		say(t, ", links %u\n", st.a.nlink);
		if (s.type == TYPE_DIR && strlen(inner) < 10)
			show_folder(h, s.id, inner, t);
	}
}

void crashfix_show(struct host *h, char *to, size_t size)
{
	struct text t = {.at = to, .size = size};

	*to = 0;
	show_folder(h, INODE_ROOT, "", &t);
}

/* ---- every moment ---- */

#define SAMPLE_STEP 7 /* no multiple of the number of cuts */

enum cut { CUT_KILL, CUT_ALL, CUT_NAMES, CUT_PAGES, CUT_RANDOM };

static void choose_fates(unsigned cut, size_t calls, struct rng *rng, enum fate *fates, size_t open)
{
	const size_t names = witness_open_names(calls);

	for (size_t k = 0; k < open; k++) {
		if (cut >= CUT_RANDOM)
			fates[k] = rng_below(rng, 2) ? FATE_KEPT : (enum fate)rng_below(rng, FATES);
		else
			fates[k] = cut == CUT_ALL || (cut == CUT_NAMES) == (k < names) ? FATE_LOST
										       : FATE_KEPT;
	}
}

static bool is_good(const struct exploration *x, size_t calls, const enum fate *fates)
{
	int status = 1;

	witness_restore(calls, fates);
	(void)fflush(NULL);
	const pid_t pid = fork();

	if (pid == 0) {
		(void)alarm(300);
		if (x->quiet && !freopen("/dev/null", "w", stderr))
			_exit(0);
		_exit(!x->check(x->arg, calls, fates != NULL));
	}
	return waitpid(pid, &status, 0) == pid && status == 0;
}

static bool explore_call(const struct exploration *x, size_t calls, struct map *seen,
			 struct rng *rng)
{
	const size_t open = witness_open(calls);
	const bool is_sampled = getenv("PEERFS_SAMPLE") && !x->quiet && calls != x->to;
	enum fate *room = calloc(open + 1, sizeof(*room));
	bool good = true;

	assert(room);
	for (unsigned cut = CUT_KILL; cut < CUT_RANDOM + x->random_cuts && good; cut++) {
		const enum fate *fates = cut == CUT_KILL ? NULL : room;
		struct bytes value;

		choose_fates(cut, calls, rng, room, open);
		const uint64_t key[] = {witness_sum(calls, fates), fates != NULL, calls == x->to};

		if (map_get(seen, BYTES_OF(key), &value))
			continue;
		OK(map_put(seen, BYTES_OF(key), BYTES_OF(key)));
		if (is_sampled && map_count(seen) % SAMPLE_STEP)
			continue;
		good = is_good(x, calls, fates);
		if (!good && !x->quiet)
			fprintf(stderr, "bad state: cut %u after call %zu (%s)\n", cut, calls,
				calls ? witness_describe(calls - 1) : "none");
	}
	free(room);
	return good;
}

int crashfix_explore(const struct exploration *x)
{
	struct map *seen = map_new();
	struct rng rng;
	bool good = true;

	assert(seen);
	rng_init_number(&rng, getenv("SEED") ? strtoull(getenv("SEED"), NULL, 10) : 1);
	for (size_t calls = x->from; calls <= x->to && good; calls++)
		good = explore_call(x, calls, seen, &rng);
	const int states = (int)map_count(seen);

	map_free(seen);
	return good ? states : -1;
}

/* ---- the folder ---- */

void crashfix_make(void)
{
	static const uint8_t seed[32] = {1, 2, 3};
	struct program p = {.h = NULL};

	report_level(REPORT_ERROR);
	rand_init();
	sign_pair_init(&device, seed);
	/* in memory, where there is such a place: thousands of states are made */
	(void)snprintf(top, sizeof(top), "%s/peerfs-crash-XXXXXX",
		       access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
	if (!mkdtemp(top))
		abort();
	(void)snprintf(store, sizeof(store), "%s/store", top);
	OK(host_found(store, &device, "tester", "test"));
	OK(crashfix_open(&p.h));
	OK(make(&p, "d", TYPE_DIR));
	OK(make(&p, "b", TYPE_FILE));
	OK(write_file(&p, 0, 3000, 'b'));
	OK(close_file(&p));
	OK(make(&p, "a", TYPE_FILE));
	OK(write_file(&p, 0, 5000, 'a'));
	OK(close_file(&p));
	host_close(p.h);
}

void crashfix_remove(void)
{
	pid_t pid = fork();

	if (pid == 0) {
		(void)execlp("rm", "rm", "-rf", top, (char *)NULL);
		_exit(1);
	}
	(void)waitpid(pid, NULL, 0);
}
