// SPDX-License-Identifier: MIT
/*
 * loads.c - the table of the versions that running programs have read and saved
 *
 * Most programs read a document, close it, and save it hours later.  A *load* is the version that a
 * process has last read at a place, together with its last save there since.  overtaken.c compares
 * it with the version that a save replaces.
 *
 * A *program* is one process, or the running workers of a server, because these take turns.
 * Workers have one parent, and its name (fuse/callers.c).  The latest load of any counts for all.
 *
 * The daemon does not see reads from the page cache, so a program's first open of a place counts as
 * a load.  An open of another version proves nothing, because many programs open a file just before
 * they replace it.  The table then asks to see the reads, and waits for one.
 *
 * A program knows a document that it has created, so a creation is a load too.  A build or a copy
 * means to replace its files next time, and shows itself by a *burst* of many.  None of those
 * counts.
 *
 * The core cannot look for processes.  The mount asks which ones are believed to run, and reports
 * those that have exited.  Their loads stay until the room is needed, because a save in place is
 * judged after its close.
 *
 * I1  There are at most LOADS_MAX loads and LOADS_PROCESSES_MAX processes.
 * I2  Room is taken from exited processes first, and then from the process with the most loads.  A
 *     search of the whole folder therefore does not make the table forget an editor's documents.
 * I3  A process has at most one load for each place.
 */
#include "replica/content/loads.h"
#include "base/hashtable.h"
#include "codec/hlc.h"
#include <stdlib.h>

#define BUCKETS_MIN 16

struct load {
	struct process *process;
	struct load *older, *newer; /* in the process, by their last open */
	struct hashtable_link by_place, by_file;
	uint64_t place;
	uint64_t file; /* of the last open; 0: the process has only created it */
	struct loads_version opened; /* the version of that file */
	uint64_t opened_t; /* as in struct loads_open */
	uint64_t read_order; /* 0: the process has only opened the file */
	struct loads_state state;
};

struct burst { /* the files that a process has created in quick succession */
	uint64_t places[LOADS_BURST_FILES];
	uint32_t count;
	bool is_large; /* there were more */
	uint64_t last_t;
};

struct process {
	struct process_id id; /* pid 0: the slot is free */
	bool has_exited;
	uint64_t open_order; /* of its last open */
	uint32_t count;
	struct load *oldest, *newest;
	struct burst burst;
};

constexpr uint32_t FIRST_STEPS_MAX = 64;

struct first_step { /* of a save by a program that has not read the file; no hand-over has it */
	struct inode_id file;
	uint32_t taker;
	struct dot kept_version;
};

struct loads {
	struct hashtable by_place, by_file;
	uint64_t order; /* grows with each open and read */
	uint64_t processes_added;
	struct process processes[LOADS_PROCESSES_MAX];
	struct first_step first_steps[FIRST_STEPS_MAX]; /* a ring */
	uint32_t next_first_step;
};

/* ---- rows ---- */

static uint64_t hash_of_file(uint64_t file)
{
	return file * UINT64_C(0x9e3779b97f4a7c15) >> 32;
}

static uint64_t hash_by_file(const void *load)
{
	return hash_of_file(((const struct load *)load)->file);
}

static uint64_t hash_by_place(const void *load)
{
	return ((const struct load *)load)->place;
}

/* Insert a load into a hash table, which grows if memory allows. */
static void insert(struct hashtable *table, struct load *load, uint64_t (*hash_of)(const void *))
{
	if (table->count >= table->buckets)
		(void)hashtable_resize(table, 2 * table->buckets, hash_of);
	hashtable_insert(table, load, hash_of(load));
}

/* Add a load to the table, as the newest of its process. */
static void attach(struct loads *l, struct load *load)
{
	struct process *p = load->process;

	load->older = p->newest;
	load->newer = NULL;
	*(p->newest ? &p->newest->newer : &p->oldest) = load;
	p->newest = load;
	p->count++;
	insert(&l->by_place, load, hash_by_place);
	insert(&l->by_file, load, hash_by_file);
	assert(l->by_place.count <= LOADS_MAX); /* I1 */
}

static void detach(struct loads *l, struct load *load)
{
	struct process *p = load->process;

	assert(p->count > 0);
	*(load->older ? &load->older->newer : &p->oldest) = load->newer;
	*(load->newer ? &load->newer->older : &p->newest) = load->older;
	p->count--;
	hashtable_remove(&l->by_place, load, hash_by_place(load));
	hashtable_remove(&l->by_file, load, hash_by_file(load));
}

static void forget_load(struct loads *l, struct load *load)
{
	detach(l, load);
	free(load);
}

static void forget_process(struct loads *l, struct process *p)
{
	for (struct load *load = p->oldest, *next; load; load = next) {
		next = load->newer;
		forget_load(l, load);
	}
	assert(p->count == 0);
	*p = (struct process){0};
}

struct loads *loads_new(void)
{
	struct loads *l = calloc(1, sizeof(*l));

	if (!l)
		return NULL;
	if (hashtable_init(&l->by_place, BUCKETS_MIN, offsetof(struct load, by_place)) ||
	    hashtable_init(&l->by_file, BUCKETS_MIN, offsetof(struct load, by_file))) {
		loads_free(l);
		return NULL;
	}
	return l;
}

void loads_free(struct loads *l)
{
	if (!l)
		return;
	for (uint32_t i = 0; i < LOADS_PROCESSES_MAX; i++)
		forget_process(l, &l->processes[i]);
	hashtable_free(&l->by_place);
	hashtable_free(&l->by_file);
	free(l);
}

bool loads_is_empty(const struct loads *l)
{
	return l->by_place.count == 0;
}

/* ---- processes ---- */

static bool is_process(const struct process *p, struct process_id who)
{
	return p->id.pid == who.pid && p->id.program == who.program;
}

static bool is_running_sibling(const struct process *p, struct process_id who)
{
	if (p->has_exited || p->id.pid == who.pid)
		return false;
	/* Only a worker has a parent. */
	return p->id.program == who.program && p->id.parent == who.parent && who.parent != 0;
}

static struct process *find_process(struct loads *l, struct process_id who)
{
	assert(who.pid != 0);
	for (struct process *p = l->processes; p < l->processes + LOADS_PROCESSES_MAX; p++)
		if (p->id.pid == who.pid && p->id.program == who.program)
			return p;
	return NULL;
}

/* Return a free slot, or else the exited or else the running process that was idle longest. */
static struct process *least_important_process(struct loads *l)
{
	struct process *least = l->processes;

	for (struct process *p = l->processes; p < l->processes + LOADS_PROCESSES_MAX; p++) {
		if (!p->id.pid)
			return p;
		if (p->has_exited != least->has_exited)
			least = p->has_exited ? p : least;
		else if (p->open_order < least->open_order)
			least = p;
	}
	return least;
}

/* Free at least one load (I2). */
static void make_room(struct loads *l)
{
	struct process *exited = NULL, *largest = l->processes;

	for (struct process *p = l->processes; p < l->processes + LOADS_PROCESSES_MAX; p++) {
		if (p->count > largest->count)
			largest = p;
		if (p->has_exited && p->count && (!exited || p->open_order < exited->open_order))
			exited = p;
	}
	if (exited) {
		forget_process(l, exited);
		return;
	}
	/* Free several, so that a search of the folder does not repeat this scan for each file. */
	for (uint32_t n = 1 + largest->count / 64; n > 0 && largest->oldest; n--)
		forget_load(l, largest->oldest);
}

uint32_t loads_list_running(const struct loads *l, const struct process_id *sibling,
			    uint32_t ret[LOADS_PROCESSES_MAX])
{
	uint32_t count = 0;

	for (const struct process *p = l->processes; p < l->processes + LOADS_PROCESSES_MAX; p++)
		if (p->id.pid && !p->has_exited && (!sibling || is_running_sibling(p, *sibling)))
			ret[count++] = p->id.pid;
	return count;
}

void loads_note_exit(struct loads *l, uint32_t pid)
{
	for (struct process *p = l->processes; pid && p < l->processes + LOADS_PROCESSES_MAX; p++)
		if (p->id.pid == pid)
			p->has_exited = true;
}

void loads_note_running(struct loads *l, struct process_id who)
{
	struct process *p = find_process(l, who);

	if (p && p->has_exited)
		forget_process(l, p);
}

/* ---- loads ---- */

static struct load *find_own_load(const struct loads *l, const struct process *p, uint64_t place)
{
	struct load *load = hashtable_chain(&l->by_place, place);

	while (load && (load->process != p || load->place != place))
		load = load->by_place.next;
	return load;
}

static struct load *find_latest_load(const struct loads *l, struct process_id who, uint64_t place)
{
	struct load *latest = NULL;

	for (struct load *load = hashtable_chain(&l->by_place, place); load;
	     load = load->by_place.next) {
		if (load->place != place || load->read_order <= (latest ? latest->read_order : 0))
			continue;
		if (is_process(load->process, who) || is_running_sibling(load->process, who))
			latest = load;
	}
	return latest;
}

struct loads_version loads_base(const struct loads_state *load)
{
	return load->saved.dot.inc ? load->saved : load->read;
}

static void set_read(struct loads *l, struct load *load, struct loads_version version, uint64_t t)
{
	if (dot_compare(load->state.read.dot, version.dot) != 0)
		load->state = (struct loads_state){0};
	load->state.read = version;
	load->state.saved = (struct loads_version){0};
	load->state.since_t = t;
	load->read_order = ++l->order;
}

/* Detach the load that a process has at a place, or allocate one.  Returns NULL without memory. */
static struct load *take_load(struct loads *l, struct process *p, uint64_t place)
{
	struct load *load = find_own_load(l, p, place);

	if (load) { /* I3 */
		detach(l, load);
		return load;
	}
	if (l->by_place.count == LOADS_MAX)
		make_room(l);
	load = malloc(sizeof(*load));
	if (load)
		*load = (struct load){.process = p, .place = place};
	return load;
}

/* Find or add a running process, and make it the most recent one. */
static struct process *use_process(struct loads *l, struct process_id who,
				   struct loads_requests *requests)
{
	struct process *p = find_process(l, who);

	if (!p || p->has_exited) {
		p = p ? p : least_important_process(l);
		forget_process(l, p);
		requests->exits = ++l->processes_added % LOADS_CHECK_INTERVAL == 0;
	}
	p->id = who; /* The parent may have changed. */
	p->open_order = ++l->order;
	return p;
}

struct loads_requests loads_note_open(struct loads *l, const struct loads_open *open)
{
	struct loads_requests requests = {0};
	struct process *p = use_process(l, open->by, &requests);
	const struct load *latest = find_latest_load(l, open->by, open->place);
	const struct dot base = latest ? loads_base(&latest->state).dot : (struct dot){0};

	if (base.inc && dot_compare(base, open->next) == 0) /* It opens what it has just saved. */
		return requests;
	const bool has_other = latest && dot_compare(base, open->version.dot) != 0;
	struct load *load = take_load(l, p, open->place);

	if (!load)
		return requests;
	load->file = open->file;
	load->opened = open->version;
	load->opened_t = open->t;
	attach(l, load);
	requests.reads = has_other && !open->needs_no_proof;
	if (!requests.reads)
		set_read(l, load, open->version, open->t);
	return requests;
}

/* Add a file to a process's burst.  Returns false if that is large. */
static bool join_burst(struct loads *l, struct process *p, const struct loads_creation *creation)
{
	struct burst *burst = &p->burst;

	if (hlc_ms(creation->t) - hlc_ms(burst->last_t) > LOADS_BURST_GAP_MS)
		*burst = (struct burst){0};
	burst->last_t = creation->t;
	if (!burst->is_large && burst->count < LOADS_BURST_FILES) {
		burst->places[burst->count++] = creation->place;
		return true;
	}
	burst->is_large = true;
	while (burst->count) {
		struct load *load = find_own_load(l, p, burst->places[--burst->count]);

		if (load && !load->file)
			forget_load(l, load);
	}
	return false;
}

struct loads_requests loads_note_creation(struct loads *l, const struct loads_creation *creation)
{
	struct loads_requests requests = {0};
	struct process *p = use_process(l, creation->by, &requests);
	struct load *load = join_burst(l, p, creation) ? take_load(l, p, creation->place) : NULL;

	if (!load)
		return requests;
	load->file = 0;
	attach(l, load);
	set_read(l, load, (struct loads_version){.inode = creation->file}, creation->t);
	return requests;
}

void loads_note_removal(struct loads *l, struct process_id who, uint64_t place)
{
	struct process *p = find_process(l, who);

	for (uint32_t i = 0; p && i < p->burst.count; i++)
		if (p->burst.places[i] == place)
			p->burst.places[i] = p->burst.places[--p->burst.count];
}

/* The reader may be another process that has the file open, because it fills the same pages. */
void loads_note_read(struct loads *l, uint64_t file)
{
	for (struct load *load = hashtable_chain(&l->by_file, hash_of_file(file)); load;
	     load = load->by_file.next)
		if (load->file == file)
			set_read(l, load, load->opened, load->opened_t);
}

void loads_note_miss(struct loads *l, uint64_t file)
{
	for (struct load *load = hashtable_chain(&l->by_file, hash_of_file(file)); load;
	     load = load->by_file.next)
		if (load->file == file)
			set_read(l, load, (struct loads_version){0}, load->opened_t);
}

void loads_note_save(struct loads *l, struct process_id who, uint64_t place,
		     struct loads_version version, uint64_t t)
{
	assert(version.dot.inc && t);
	for (struct load *load = hashtable_chain(&l->by_place, place); load;
	     load = load->by_place.next) {
		if (load->place != place)
			continue;
		if (!is_process(load->process, who) && !is_running_sibling(load->process, who))
			continue;
		load->state.saved = version;
		if (!load->state.since_t)
			load->state.since_t = t;
		/* A late read of the file that it had opened must not take the load back. */
		load->opened = version;
		load->opened_t = t;
	}
}

const struct loads_state *loads_find(const struct loads *l, struct process_id who, uint64_t place)
{
	const struct load *load = find_latest_load(l, who, place);

	return load ? &load->state : NULL;
}

void loads_note_equal(struct loads *l, struct process_id who, uint64_t place,
		      struct loads_version version)
{
	struct load *load = find_latest_load(l, who, place);

	assert(load);
	load->state.read = version;
	load->state.saved = (struct loads_version){0};
}

void loads_charge_copy(struct loads *l, struct process_id who, uint64_t place, struct dot copied,
		       bool is_local)
{
	struct load *load = find_latest_load(l, who, place);

	assert(load && copied.inc);
	struct loads_state *state = &load->state;
	uint8_t *count = is_local ? &state->local_copies : &state->copies;

	if (dot_compare(state->copied, copied) == 0) /* Each step of a save may be judged. */
		return;
	if (*count >= LOADS_COPIES_MAX)
		state->copies = state->local_copies = 0;
	++*count;
	state->copied = copied;
}

/* ---- first steps ---- */

/* Return the index of a file's entry, or FIRST_STEPS_MAX. */
static uint32_t find_first_step(const struct loads *l, struct inode_id file)
{
	uint32_t i = 0;

	while (i < FIRST_STEPS_MAX && !inode_equal(l->first_steps[i].file, file))
		i++;
	return i;
}

/* Return a file's entry.  A new one replaces the oldest. */
static struct first_step *use_first_step(struct loads *l, struct inode_id file)
{
	uint32_t i = find_first_step(l, file);

	if (i == FIRST_STEPS_MAX) {
		i = l->next_first_step++ % FIRST_STEPS_MAX;
		l->first_steps[i] = (struct first_step){.file = file};
	}
	return &l->first_steps[i];
}

void loads_note_taker(struct loads *l, struct inode_id file, uint32_t pid)
{
	if (pid || loads_taker(l, file))
		use_first_step(l, file)->taker = pid;
}

uint32_t loads_taker(const struct loads *l, struct inode_id file)
{
	const uint32_t i = find_first_step(l, file);

	return i < FIRST_STEPS_MAX ? l->first_steps[i].taker : 0;
}

void loads_note_kept_version(struct loads *l, struct inode_id file, struct dot version)
{
	if (version.inc || loads_kept_version(l, file).inc)
		use_first_step(l, file)->kept_version = version;
}

struct dot loads_kept_version(const struct loads *l, struct inode_id file)
{
	const uint32_t i = find_first_step(l, file);

	return i < FIRST_STEPS_MAX ? l->first_steps[i].kept_version : (struct dot){0};
}

/*
 * ---- hand-over ----
 *
 * table:   order u64, count of processes u32, the processes
 * process: program u64, pid u32, parent u32, has_exited u8, open_order u64, count u32, the loads
 * load:    place u64, file u64, opened, read, read_order u64, copied dot, copies u8
 *
 * saves:   for each load in that order: saved, since_t u64, opened_t u64, local_copies u8
 */

static void put_dot(struct wr *to, struct dot dot)
{
	wr_u64(to, dot.inc);
	wr_u64(to, dot.op);
}

static struct dot get_dot(struct rd *from)
{
	const uint64_t inc = rd_u64(from);

	return (struct dot){inc, rd_u64(from)};
}

static void put_version(struct wr *to, struct loads_version version)
{
	ids_key_inode(to, version.inode);
	put_dot(to, version.dot);
}

static struct loads_version get_version(struct rd *from)
{
	const struct inode_id inode = ids_rd_key_inode(from);

	return (struct loads_version){inode, get_dot(from)};
}

static void put_process(struct wr *to, const struct process *p)
{
	wr_u64(to, p->id.program);
	wr_u32(to, p->id.pid);
	wr_u32(to, p->id.parent);
	wr_u8(to, p->has_exited);
	wr_u64(to, p->open_order);
	wr_u32(to, p->count);
	for (const struct load *load = p->oldest; load; load = load->newer) {
		wr_u64(to, load->place);
		wr_u64(to, load->file);
		put_version(to, load->opened);
		put_version(to, load->state.read);
		wr_u64(to, load->read_order);
		put_dot(to, load->state.copied);
		wr_u8(to, load->state.copies);
	}
}

void loads_encode(const struct loads *l, struct wr *to)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < LOADS_PROCESSES_MAX; i++)
		count += l->processes[i].id.pid != 0;
	wr_u64(to, l->order);
	wr_u32(to, count);
	for (uint32_t i = 0; i < LOADS_PROCESSES_MAX; i++)
		if (l->processes[i].id.pid)
			put_process(to, &l->processes[i]);
}

static enum err get_load(struct loads *l, struct process *p, struct rd *from)
{
	struct load row = {.process = p};

	row.place = rd_u64(from);
	row.file = rd_u64(from);
	row.opened = get_version(from);
	row.state.read = get_version(from);
	row.read_order = rd_u64(from);
	row.state.copied = get_dot(from);
	row.state.copies = rd_u8(from);
	if (from->bad || l->by_place.count == LOADS_MAX || find_own_load(l, p, row.place))
		return fail(ERR_DAMAGED);
	struct load *load = malloc(sizeof(*load));

	if (!load)
		return fail(ERR_NOMEM);
	*load = row;
	attach(l, load);
	return ERR_OK;
}

static enum err get_process(struct loads *l, struct process *ret, struct rd *from)
{
	struct process row = {0};

	row.id.program = rd_u64(from);
	row.id.pid = rd_u32(from);
	row.id.parent = rd_u32(from);
	const uint8_t has_exited = rd_u8(from);

	row.has_exited = has_exited;
	row.open_order = rd_u64(from);
	const uint32_t count = rd_u32(from);

	if (from->bad || has_exited > 1 || !row.id.pid || find_process(l, row.id))
		return fail(ERR_DAMAGED);
	*ret = row;
	for (uint32_t i = 0; i < count; i++) {
		const enum err e = get_load(l, ret, from);

		if (e)
			return e;
	}
	return ERR_OK;
}

enum err loads_decode(struct loads *l, struct rd *from)
{
	assert(loads_is_empty(l));
	l->order = rd_u64(from);
	const uint32_t count = rd_u32(from);

	if (from->bad || count > LOADS_PROCESSES_MAX)
		return fail(ERR_DAMAGED);
	for (uint32_t i = 0; i < count; i++) {
		const enum err e = get_process(l, &l->processes[i], from);

		if (e)
			return e;
	}
	return ERR_OK;
}

void loads_encode_saves(const struct loads *l, struct wr *to)
{
	for (const struct process *p = l->processes; p < l->processes + LOADS_PROCESSES_MAX; p++) {
		for (const struct load *load = p->oldest; load; load = load->newer) {
			put_version(to, load->state.saved);
			wr_u64(to, load->state.since_t);
			wr_u64(to, load->opened_t);
			wr_u8(to, load->state.local_copies);
		}
	}
}

enum err loads_decode_saves(struct loads *l, struct rd *from)
{
	for (struct process *p = l->processes; p < l->processes + LOADS_PROCESSES_MAX; p++) {
		for (struct load *load = p->oldest; load; load = load->newer) {
			load->state.saved = get_version(from);
			load->state.since_t = rd_u64(from);
			load->opened_t = rd_u64(from);
			load->state.local_copies = rd_u8(from);
		}
	}
	return from->bad ? fail(ERR_DAMAGED) : ERR_OK;
}
