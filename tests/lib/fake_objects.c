// SPDX-License-Identifier: MIT
/* fake_objects.c - see fake_objects.h.  The objects are a sorted array under one mutex. */
#include "fake_objects.h"
#include "os/clock.h"

#define WAIT_MS 60000
#define CALL_KINDS 4

struct object {
	char name[OBJECTS_NAME_MAX];
	uint8_t *data;
	size_t size;
};

struct fake_objects {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	struct object *objects;
	size_t count;
	uint64_t requests[CALL_KINDS];
	unsigned outage_calls, hang_calls, hanging;
	uint32_t read_timeout_ms; /* the longest of a hanging read of a pack */
	bool ignores_removals;
	enum err outage_error;
	struct {
		unsigned calls;
		uint64_t left;
		enum fake_when when;
		enum err error;
		bool happened;
	} nth;
};

struct connection {
	struct objects objects;
	struct fake_objects *bucket;
	uint64_t requests;
	bool cancelled;
	char problem[OBJECTS_PROBLEM_MAX];
};

static struct fake_objects *lock(struct fake_objects *f)
{
	(void)pthread_mutex_lock(&f->mutex);
	return f;
}

static void unlock(struct fake_objects **f)
{
	(void)pthread_cond_broadcast(&(*f)->changed);
	(void)pthread_mutex_unlock(&(*f)->mutex);
}

/* Hold the mutex until the end of the block. */
#define LOCKED(f) __attribute__((cleanup(unlock), unused)) struct fake_objects *locked = lock(f)

static bool begins_with(const char *name, const char *start)
{
	return bytes_prefix(bytes_text(name), bytes_text(start));
}

/* Return the index of the first object that is not before name. */
static size_t lower_bound(const struct fake_objects *f, const char *name)
{
	size_t low = 0, high = f->count;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (strcmp(f->objects[middle].name, name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static struct object *find(const struct fake_objects *f, const char *name)
{
	const size_t i = lower_bound(f, name);

	return i < f->count && strcmp(f->objects[i].name, name) == 0 ? &f->objects[i] : NULL;
}

static void erase(struct fake_objects *f, struct object *object)
{
	if (!object)
		return;
	free(object->data);
	f->count--;
	memmove(object, object + 1, (size_t)(f->objects + f->count - object) * sizeof(*object));
}

static void insert(struct fake_objects *f, const char *name, struct bytes data)
{
	struct object made = {.data = malloc(data.len + 1), .size = data.len};
	const size_t i = lower_bound(f, name);

	f->objects = realloc(f->objects, (f->count + 1) * sizeof(made));
	assert(f->objects && made.data);
	(void)snprintf(made.name, sizeof(made.name), "%s", name);
	if (data.len)
		memcpy(made.data, data.at, data.len);
	memmove(f->objects + i + 1, f->objects + i, (f->count++ - i) * sizeof(made));
	f->objects[i] = made;
}

/* ---- requests ---- */

static enum err injected(struct connection *c, enum err e)
{
	(void)snprintf(c->problem, sizeof(c->problem), "injected failure with errno %d",
		       err_errno(e));
	return e;
}

static enum err hang(struct connection *c, enum fake_call call, uint32_t timeout_ms)
{
	struct fake_objects *f = c->bucket;
	const struct timespec deadline = clock_in_ms(timeout_ms);
	int error = 0;

	f->hanging++;
	(void)pthread_cond_broadcast(&f->changed);
	while (f->hang_calls & call && !c->cancelled && !error)
		error = pthread_cond_timedwait(&f->changed, &f->mutex, &deadline);
	f->hanging--;
	if (c->cancelled)
		return ERR_CLOSED;
	return error ? ERR_TIMEDOUT : ERR_OK;
}

/* Count a request.  Returns the error that prevents it.  *after is the error that follows it. */
static enum err begin(struct connection *c, enum fake_call call, uint32_t timeout_ms,
		      enum err *after)
{
	struct fake_objects *f = c->bucket;

	*after = ERR_OK;
	if (c->cancelled)
		return injected(c, ERR_CLOSED);
	c->requests++;
	f->requests[__builtin_ctz(call)]++;
	const enum err e = hang(c, call, timeout_ms);

	if (e)
		return injected(c, e);
	if (f->outage_calls & call && f->outage_error)
		return injected(c, f->outage_error);
	if (!(f->nth.calls & call) || !f->nth.left || --f->nth.left)
		return ERR_OK;
	f->nth.happened = true;
	*after = injected(c, f->nth.error);
	return f->nth.when == FAKE_BEFORE ? *after : ERR_OK;
}

static enum err put(struct objects *o, const char *name, struct bytes data, uint32_t timeout_ms)
{
	struct connection *c = (struct connection *)o;
	enum err after;

	assert(name[0] && strlen(name) < OBJECTS_NAME_MAX);
	assert(!name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-/")]);
	LOCKED(c->bucket);
	const enum err e = begin(c, FAKE_PUT, timeout_ms, &after);

	if (e)
		return e;
	erase(c->bucket, find(c->bucket, name));
	insert(c->bucket, name, data);
	return after;
}

static enum err get(struct objects *o, const char *name, const struct objects_range *range,
		    uint32_t timeout_ms)
{
	struct connection *c = (struct connection *)o;
	enum err after;

	assert(range->len);
	LOCKED(c->bucket);
	if (c->bucket->hang_calls & FAKE_GET && strstr(name, "packs/"))
		c->bucket->read_timeout_ms = MAX(c->bucket->read_timeout_ms, timeout_ms);
	const enum err e = begin(c, FAKE_GET, timeout_ms, &after);

	if (e || after)
		return e ? e : after;
	const struct object *object = find(c->bucket, name);

	if (!object)
		return ERR_NOENT;
	if (range->offset > object->size || range->len > object->size - range->offset)
		return ERR_DAMAGED;
	memcpy(range->to, object->data + range->offset, range->len);
	return ERR_OK;
}

struct page {
	char last[OBJECTS_NAME_MAX]; /* of the previous page */
	size_t count;
	bool more;
	struct object objects[FAKE_OBJECTS_PAGE];
};

static enum err next_page(struct connection *c, const char *start, struct page *page,
			  uint32_t timeout_ms)
{
	const struct fake_objects *f = c->bucket;
	enum err after;

	LOCKED(c->bucket);
	const enum err e = begin(c, FAKE_LIST, timeout_ms, &after);

	page->count = 0;
	page->more = false;
	if (e || after)
		return e ? e : after;
	for (size_t i = lower_bound(f, page->last[0] ? page->last : start);
	     i < f->count && begins_with(f->objects[i].name, start) && !page->more; i++) {
		page->more = page->count == FAKE_OBJECTS_PAGE;
		if (!page->more && strcmp(f->objects[i].name, page->last) != 0)
			page->objects[page->count++] = f->objects[i];
	}
	if (page->count)
		memcpy(page->last, page->objects[page->count - 1].name, sizeof(page->last));
	return ERR_OK;
}

static enum err list(struct objects *o, const char *start, objects_show *show, void *arg,
		     uint32_t timeout_ms)
{
	struct page *page = calloc(1, sizeof(*page));
	enum err e;

	assert(page);
	do {
		e = next_page((struct connection *)o, start, page, timeout_ms);
		for (size_t i = 0; i < page->count && !e; i++)
			e = show(arg, &(struct objects_entry){.name = page->objects[i].name,
							      .size = page->objects[i].size});
	} while (!e && page->more);
	free(page);
	return e;
}

static enum err remove_object(struct objects *o, const char *name, uint32_t timeout_ms)
{
	struct connection *c = (struct connection *)o;
	enum err after;

	LOCKED(c->bucket);
	const enum err e = begin(c, FAKE_REMOVE, timeout_ms, &after);

	if (e)
		return e;
	if (!c->bucket->ignores_removals)
		erase(c->bucket, find(c->bucket, name));
	return after;
}

static void problem(struct objects *o, char ret[OBJECTS_PROBLEM_MAX])
{
	const struct connection *c = (struct connection *)o;

	LOCKED(c->bucket);
	memcpy(ret, c->problem, sizeof(c->problem));
}

static uint64_t requests(struct objects *o)
{
	const struct connection *c = (struct connection *)o;

	LOCKED(c->bucket);
	return c->requests;
}

static void cancel(struct objects *o)
{
	struct connection *c = (struct connection *)o;

	LOCKED(c->bucket);
	c->cancelled = true;
}

static void disconnect(struct objects *o)
{
	free(o);
}

/* The bucket has no versioning. */
static enum err list_versions(struct objects *o, const char *start, objects_show *show, void *arg,
			      uint32_t timeout_ms)
{
	(void)o, (void)start, (void)show, (void)arg, (void)timeout_ms;
	return ERR_NOTSUP;
}

static unsigned traits(struct objects *o)
{
	(void)o;
	return 0;
}

struct objects *fake_objects_connect(struct fake_objects *f)
{
	static const struct objects_ops ops = {put,           get,      list,   remove_object,
					       problem,       requests, cancel, disconnect,
					       list_versions, NULL,     traits};
	struct connection *c = calloc(1, sizeof(*c));

	assert(c);
	c->objects.ops = &ops;
	c->bucket = f;
	return &c->objects;
}

/* ---- the test's side ---- */

struct fake_objects *fake_objects_new(void)
{
	struct fake_objects *f = calloc(1, sizeof(*f));

	assert(f);
	(void)pthread_mutex_init(&f->mutex, NULL);
	clock_cond_init(&f->changed);
	return f;
}

void fake_objects_free(struct fake_objects *f)
{
	if (!f)
		return;
	for (size_t i = 0; i < f->count; i++)
		free(f->objects[i].data);
	free(f->objects);
	(void)pthread_cond_destroy(&f->changed);
	(void)pthread_mutex_destroy(&f->mutex);
	free(f);
}

void fake_objects_outage(struct fake_objects *f, unsigned calls, enum err e)
{
	LOCKED(f);
	f->outage_calls = calls;
	f->outage_error = e;
}

void fake_objects_ignore_removals(struct fake_objects *f)
{
	LOCKED(f);
	f->ignores_removals = true;
}

void fake_objects_fail_nth(struct fake_objects *f, unsigned calls, uint64_t n, enum fake_when when,
			   enum err e)
{
	LOCKED(f);
	f->nth.calls = calls;
	f->nth.left = n;
	f->nth.when = when;
	f->nth.error = e;
	f->nth.happened = false;
}

bool fake_objects_has_failed(struct fake_objects *f)
{
	LOCKED(f);
	return f->nth.happened;
}

void fake_objects_hang(struct fake_objects *f, unsigned calls)
{
	LOCKED(f);
	f->hang_calls = calls;
}

static void wait_for_change(struct fake_objects *f, const struct timespec *deadline)
{
	const int timed_out = pthread_cond_timedwait(&f->changed, &f->mutex, deadline);

	assert(!timed_out);
}

void fake_objects_wait_hanging(struct fake_objects *f, unsigned count)
{
	const struct timespec deadline = clock_in_ms(WAIT_MS);

	LOCKED(f);
	while (f->hanging < count)
		wait_for_change(f, &deadline);
}

uint32_t fake_objects_read_timeout_ms(struct fake_objects *f)
{
	LOCKED(f);
	return f->read_timeout_ms;
}

static uint64_t count_requests(const struct fake_objects *f, unsigned calls)
{
	uint64_t sum = 0;

	for (unsigned i = 0; i < CALL_KINDS; i++)
		sum += calls & 1U << i ? f->requests[i] : 0;
	return sum;
}

uint64_t fake_objects_requests(struct fake_objects *f, unsigned calls)
{
	LOCKED(f);
	return count_requests(f, calls);
}

void fake_objects_wait_requests(struct fake_objects *f, unsigned calls, uint64_t count)
{
	const struct timespec deadline = clock_in_ms(WAIT_MS);

	LOCKED(f);
	while (count_requests(f, calls) < count)
		wait_for_change(f, &deadline);
}

size_t fake_objects_count(struct fake_objects *f, const char *start)
{
	size_t count = 0;

	LOCKED(f);
	for (size_t i = 0; i < f->count; i++)
		count += begins_with(f->objects[i].name, start);
	return count;
}

uint64_t fake_objects_bytes(struct fake_objects *f, const char *start)
{
	uint64_t sum = 0;

	LOCKED(f);
	for (size_t i = 0; i < f->count; i++)
		sum += begins_with(f->objects[i].name, start) ? f->objects[i].size : 0;
	return sum;
}

bool fake_objects_name(struct fake_objects *f, const char *start, size_t n,
		       char ret[OBJECTS_NAME_MAX])
{
	LOCKED(f);
	const size_t i = lower_bound(f, start) + n;

	if (i >= f->count || !begins_with(f->objects[i].name, start))
		return false;
	memcpy(ret, f->objects[i].name, OBJECTS_NAME_MAX);
	return true;
}

bool fake_objects_contain(struct fake_objects *f, struct bytes needle)
{
	LOCKED(f);
	for (size_t i = 0; i < f->count; i++)
		if (memmem(f->objects[i].data, f->objects[i].size, needle.at, needle.len))
			return true;
	return false;
}

void fake_objects_corrupt(struct fake_objects *f, const char *name, uint64_t offset)
{
	LOCKED(f);
	struct object *object = find(f, name);

	assert(object && offset < object->size);
	object->data[offset] ^= 0xff;
}

void fake_objects_truncate(struct fake_objects *f, const char *name, uint64_t size)
{
	LOCKED(f);
	struct object *object = find(f, name);

	assert(object && size <= object->size);
	object->size = (size_t)size;
}

void fake_objects_lose(struct fake_objects *f, const char *name)
{
	LOCKED(f);
	struct object *object = find(f, name);

	assert(object);
	erase(f, object);
}
