// SPDX-License-Identifier: MIT
/*
 * loop_reach.c - gather the facts for net/reach_rule.h, and carry out its verdicts
 *
 * A review reads all folders, and gives net/reach_link.h the complete list of devices to find.  It
 * then tells each replica whether a search is promising, and each join how its search is going.
 * Reviews run from a timer, so a burst of changes causes one, and never inside a callback.
 *
 * I1  Only the loop's thread changes the state.  It holds the loop's lock while it changes the
 *     fields that other threads read.
 * I2  A device is searched for only while it is a member of a folder that this device serves.
 */
#include "folder/loop/loop_reach.h"
#include "base/cleanup.h"
#include "base/ratelimit.h"
#include "codec/reach_secret.h"
#include "folder/loop/loop_impl.h"
#include "folder/metering.h"
#include "os/clock.h"
#include "os/watchers.h"
#include "replica/parts/keeping/node_dial.h"
#include "replica/parts/peers/node_people.h"

#define REVIEW_EVERY_MS 30000 /* during a search; invitations expire, and stalls end */
#define HEAD_START_MS 500 /* for the dials of a join, so that a local one sends no query */
#define SAVES_BURST 16 /* A member must not be able to keep the disk busy. */
#define SAVE_EVERY_MS 60000
#define GUESTS_MAX 32 /* invitations that are published at one time */

struct loop_reach {
	struct loop *loop;
	struct reach_link *link;
	char *data;
	enum reach_consent consent;
	uv_timer_t timer;
	bool has_ended;
	bool is_unsaved; /* The consents have changed. */
	uint64_t saves_ms; /* their rate limit */
	/* Other threads read these. */
	struct map *consents;
	struct map *members; /* device -> struct sought */
	struct loop_reach_self self;
};

struct sought {
	enum reach_verdict verdict;
	int64_t heard_ms; /* the latest in any folder */
	bool is_absent;
	struct reach_progress progress;
};

struct candidate { /* a member for whose sake a folder searches */
	uint32_t folder;
	struct device_id device;
	enum reach_verdict verdict;
};

struct review {
	struct loop_reach *reach;
	struct node_member *members; /* room for MEMBERS_MAX */
	struct map *verdicts; /* device -> struct sought */
	struct wr candidates;
	struct reach_wish wishes[REACH_LINK_WISHES_MAX];
	size_t count, guests;
	uint32_t folder; /* whose invitations are being listed */
	uint64_t next_ms; /* until the next review, or UINT64_MAX */
};

static void on_timer(uv_timer_t *timer);

static bool is_on(const struct loop_reach *r)
{
	return r && !r->has_ended && r->consent == REACH_CONSENT_YES;
}

static void review_soon(void *arg)
{
	struct loop_reach *r = arg;

	if (!r->has_ended)
		(void)uv_timer_start(&r->timer, on_timer, 0, 0);
}

/* ---- gathering ---- */

static struct sought find_sought(const struct map *all, const struct device_id *device)
{
	struct sought s = {.verdict = REACH_SKIP_NOT_MEMBER};
	struct bytes value;

	if (map_get(all, BYTES_OF(device->b), &value))
		memcpy(&s, value.at, sizeof(s));
	return s;
}

/* Without memory, the device is left out until the next review. */
static void put_sought(struct map *all, const struct device_id *device, const struct sought *s)
{
	(void)!map_put(all, BYTES_OF(device->b), (struct bytes){(const uint8_t *)s, sizeof(*s)});
}

static void add_wish(struct review *v, const struct reach_wish *wish)
{
	if (v->count < REACH_LINK_WISHES_MAX)
		v->wishes[v->count++] = *wish;
}

static void gather_guests(struct review *v, struct folder *f)
{
	const int64_t now_ms = host_wall_ms(f->host);
	auto_wr list = {0};

	host_lock(f->host);
	node_people_list_invitations(host_node(f->host), now_ms, &list);
	host_unlock(f->host);
	for (size_t at = 0; !list.bad && at < list.len; at += KEY_LEN) {
		struct reach_wish wish = {
			.kind = REACH_WISH_GUEST, .folder = f->no, .polling = REACH_POLL_OFTEN};

		if (v->guests == GUESTS_MAX)
			break;
		if (reach_secret_is_local(list.at + at))
			continue;
		v->guests++;
		reach_secret_of_invitation(list.at + at, wish.secret);
		add_wish(v, &wish);
	}
	if (list.at)
		explicit_bzero(list.at, list.len);
}

/* Returns false unless the folder is being joined with a printed invitation. */
static bool describe_inviter(struct folder *f, struct reach_wish *ret)
{
	uint8_t secret[KEY_LEN];

	if (!host_joining(f->host, secret))
		return false;
	const bool is_local = reach_secret_is_local(secret);

	*ret = (struct reach_wish){.kind = REACH_WISH_INVITER,
				   .peer = f->admin,
				   .folder = f->no,
				   .polling = REACH_POLL_OFTEN};
	reach_secret_of_invitation(secret, ret->secret);
	explicit_bzero(secret, sizeof(secret));
	return !is_local;
}

static void gather_inviter(struct review *v, const struct folder *f, const struct reach_wish *wish)
{
	const uint64_t age_ms = (clock_usec() - f->opened_usec) / 1000;

	if (reach_link_path(v->reach->link, f->no, &f->admin) == REACH_PATH_OTHER)
		return;
	if (age_ms < HEAD_START_MS)
		v->next_ms = MIN(v->next_ms, HEAD_START_MS - age_ms);
	else
		add_wish(v, wish);
}

static bool stores_for_others(const struct node_member *m)
{
	return m->role == ROLE_HELPER || (m->role != ROLE_NONE && m->keeps);
}

static bool uses_dht(const struct loop_reach *r, const struct device_id *device)
{
	return consents_get(r->consents, device).theirs == REACH_CONSENT_YES;
}

/* Get the facts that are the same for all members of a folder. */
static struct reach_facts describe_folder(const struct review *v, struct folder *f, uint32_t count)
{
	const struct reach_link *link = v->reach->link;
	struct reach_facts facts = {.is_paused = host_policy(f->host).paused,
				    .has_relay = reach_link_has_relay(link, f->no)};
	uint32_t others = 0;

	for (const struct node_member *m = v->members; m < v->members + count; m++) {
		others += !m->self && m->role != ROLE_NONE;
		if (m->self) {
			facts.is_member = m->role != ROLE_NONE;
			facts.keeps = stores_for_others(m);
		} else if (stores_for_others(m) && uses_dht(v->reach, &m->device)) {
			facts.has_keeper |= reach_link_has_session(link, f->no, &m->device);
		}
	}
	facts.is_large = others >= NEIGHBOURS_MESH_MAX;
	facts.is_member &= loop_own_removal(v->reach->loop, f) == REMOVAL_NONE;
	return facts;
}

static struct people_label named_person(const struct people *people, const struct device_id *device)
{
	const struct people_label label = roster_people_label_of(people, device);

	return label.is_default ? (struct people_label){.person = ""} : label;
}

static bool is_same_person(struct folder *f, const struct device_id *a, const struct device_id *b)
{
	host_lock(f->host);
	const struct people *people = node_people_get(host_node(f->host));
	const bool is_same = people && strcmp(named_person(people, a).person,
					      named_person(people, b).person) == 0;

	host_unlock(f->host);
	return is_same;
}

/* Combine a folder's verdict with those of the other folders. */
static void note_verdict(struct review *v, const struct candidate *c, int64_t heard_ms)
{
	struct sought s = find_sought(v->verdicts, &c->device);

	if (c->verdict == REACH_SKIP_NOT_MEMBER)
		return;
	s.verdict = MAX(s.verdict, c->verdict);
	s.heard_ms = MAX(s.heard_ms, heard_ms);
	put_sought(v->verdicts, &c->device, &s);
}

static void gather_members(struct review *v, struct folder *f)
{
	const struct loop_reach *r = v->reach;

	host_lock(f->host);
	const uint32_t count = node_members(host_node(f->host), v->members, MEMBERS_MAX);

	host_unlock(f->host);
	const struct reach_facts common = describe_folder(v, f, count);

	for (const struct node_member *m = v->members; m < v->members + count; m++) {
		struct reach_facts facts = common;

		if (m->self)
			continue;
		facts.is_member &= m->role != ROLE_NONE && !m->sheet; /* I2 */
		facts.is_member &= !loop_access_has_ended(f, &m->device);
		facts.path = reach_link_path(r->link, f->no, &m->device);
		facts.consent = consents_get(r->consents, &m->device).theirs;
		facts.peer_keeps = stores_for_others(m);
		facts.is_own = is_same_person(f, &r->loop->c.device->pub, &m->device);
		const struct candidate c = {f->no, m->device, reach_rule_decide(&facts)};

		note_verdict(v, &c, MAX(m->heard_ms, loop_last_seen(r->loop, f, &m->device)));
		if (reach_rule_searches(c.verdict) &&
		    !reach_link_has_session(r->link, f->no, &c.device))
			wr_raw(&v->candidates, &c, sizeof(c));
	}
}

static void gather_folder(struct review *v, struct folder *f)
{
	struct reach_wish inviter;

	if (describe_inviter(f, &inviter)) {
		gather_inviter(v, f, &inviter);
		return;
	}
	gather_members(v, f);
	if (!host_policy(f->host).paused)
		gather_guests(v, f);
}

/* Move *device on to the next key of a map.  It starts as zeros. */
static bool next_device(const struct map *all, struct device_id *device)
{
	struct bytes key, value;

	if (!map_next(all, BYTES_OF(device->b), true, &key, &value))
		return false;
	memcpy(device->b, key.at, sizeof(device->b));
	return true;
}

static void wish_members(struct review *v, enum reach_verdict verdict)
{
	const bool is_metered = metering_cause() != METERING_OFF;
	const int64_t wall_ms = clock_wall_ms();
	struct reach_wish wish = {.kind = REACH_WISH_MEMBER};

	while (next_device(v->verdicts, &wish.peer)) {
		const struct sought s = find_sought(v->verdicts, &wish.peer);

		if (s.verdict != verdict)
			continue;
		wish.polling = reach_rule_polling(wall_ms - s.heard_ms, is_metered);
		add_wish(v, &wish);
	}
}

/* ---- telling ---- */

static void note_progress(struct review *v)
{
	struct reach_wish wish = {.kind = REACH_WISH_MEMBER};

	while (next_device(v->verdicts, &wish.peer)) {
		struct sought s = find_sought(v->verdicts, &wish.peer);

		s.is_absent = reach_link_is_absent(v->reach->link, &wish.peer);
		s.progress = reach_link_progress(v->reach->link, &wish);
		put_sought(v->verdicts, &wish.peer, &s);
		if (s.progress.is_fresh)
			v->next_ms = MIN(v->next_ms, (uint64_t)LINK_HALF_OPEN_MS);
	}
}

static bool is_promising(const struct review *v, const struct folder *f)
{
	const struct candidate *all = (const void *)v->candidates.at;

	for (size_t k = 0; !v->candidates.bad && k < v->candidates.len / sizeof(*all); k++) {
		if (all[k].folder != f->no)
			continue;
		const struct reach_progress p = find_sought(v->verdicts, &all[k].device).progress;

		if (p.is_fresh || (p.is_known && reach_rule_is_promising(all[k].verdict, p.state)))
			return true;
	}
	return false;
}

static void tell_folder(const struct review *v, struct folder *f)
{
	struct event ev = {.kind = EV_SEARCH, .is_search_promising = is_promising(v, f)};
	struct reach_wish inviter;

	if (ev.is_search_promising != f->is_search_promising && !host_step(f->host, &ev))
		f->is_search_promising = ev.is_search_promising;
	if (!f->join_ops || !describe_inviter(f, &inviter))
		return;
	const struct reach_progress p = reach_link_progress(v->reach->link, &inviter);

	if (p.is_known)
		f->join_ops->search_changed(f->join_arg, p.state);
}

/* Make the result visible to other threads.  The review gets the old map in exchange. */
static void publish(struct review *v)
{
	struct loop_reach *r = v->reach;
	struct map *old = r->members;

	loop_lock(r->loop);
	r->members = v->verdicts;
	r->self = (struct loop_reach_self){reach_link_program(r->link), reach_link_self(r->link)};
	loop_unlock(r->loop);
	v->verdicts = old;
	watchers_signal();
}

static void run_review(struct review *v)
{
	struct loop_reach *r = v->reach;
	char mapped[LOOP_ADDRS_MAX];
	struct folder *f;

	for (uint32_t i = 0; is_on(r) && (f = loop_at(r->loop, i)); i++) {
		gather_folder(v, f);
		loop_put(r->loop, f);
	}
	wish_members(v, REACH_FIND_FIRST);
	wish_members(v, REACH_FIND_OTHER);
	wish_members(v, REACH_FIND_UNDECIDED);
	if (v->count)
		v->next_ms = MIN(v->next_ms, (uint64_t)REVIEW_EVERY_MS);
	loop_lock(r->loop);
	memcpy(mapped, r->loop->public_addrs, sizeof(mapped));
	loop_unlock(r->loop);
	reach_link_set_mapped(r->link, mapped);
	reach_link_wish(r->link, v->wishes, v->count);
	note_progress(v);
	for (uint32_t i = 0; (f = loop_at(r->loop, i)); i++) {
		tell_folder(v, f);
		loop_put(r->loop, f);
	}
	publish(v);
}

static void on_timer(uv_timer_t *timer)
{
	struct review *v = calloc(1, sizeof(*v));
	uint64_t next_ms = REVIEW_EVERY_MS; /* after a lack of memory */

	if (v) {
		v->reach = timer->data;
		v->members = calloc(MEMBERS_MAX, sizeof(*v->members));
		v->verdicts = map_new();
		v->next_ms = UINT64_MAX;
		if (v->members && v->verdicts) {
			run_review(v);
			next_ms = v->next_ms;
		}
		free(v->members);
		map_free(v->verdicts);
		wr_fini(&v->candidates);
		free(v);
	}
	/* The review may have caused another. */
	if (next_ms != UINT64_MAX && !uv_is_active((uv_handle_t *)timer))
		(void)uv_timer_start(timer, on_timer, next_ms, 0);
}

/* ---- the loop's thread ---- */

void loop_reach_review(struct loop *l)
{
	if (is_on(l->reach))
		review_soon(l->reach);
}

static bool is_member_anywhere(struct loop *loop, const struct device_id *device)
{
	bool is_member = false;
	struct folder *f;

	for (uint32_t i = 0; !is_member && (f = loop_at(loop, i)); i++) {
		host_lock(f->host);
		is_member = node_role(host_node(f->host), device) != ROLE_NONE;
		host_unlock(f->host);
		loop_put(loop, f);
	}
	return is_member;
}

static void forget_former_members(struct loop_reach *r)
{
	struct device_id device = {{0}};

	while (next_device(r->consents, &device)) {
		if (is_member_anywhere(r->loop, &device))
			continue;
		loop_lock(r->loop);
		(void)map_del(r->consents, BYTES_OF(device.b));
		loop_unlock(r->loop);
	}
}

void loop_reach_note_consent(struct loop *l, const struct device_id *device, uint64_t features)
{
	struct loop_reach *r = l->reach;

	if (!r)
		return;
	const struct consents_entry entry = {reach_rule_consent_of(features), r->consent};

	loop_lock(l);
	const bool has_changed = consents_set(r->consents, device, entry);

	loop_unlock(l);
	if (has_changed)
		loop_reach_review(l);
	r->is_unsaved |= has_changed;
	if (!r->is_unsaved ||
	    !ratelimit_take(&r->saves_ms, SAVES_BURST, SAVE_EVERY_MS, uv_now(&l->uv)))
		return;
	if (map_count(r->consents) > MEMBERS_MAX) /* Those of a folder that is not open go too. */
		forget_former_members(r);
	consents_save(r->consents, r->data);
	r->is_unsaved = false;
}

void loop_reach_tick(struct loop *l, struct folder *f)
{
	struct loop_reach *r = l->reach;
	struct device_id device = {{0}};

	if (!is_on(r))
		return;
	host_lock(f->host);
	struct node *n = host_node(f->host);
	const uint32_t records = roster_records(node_people_roster(n));

	while (node_dial_has_waiting_read(n) && next_device(r->members, &device))
		if (node_role(n, &device) != ROLE_NONE)
			reach_link_hurry(r->link, &device);
	host_unlock(f->host);
	if (records != f->reviewed_records)
		review_soon(r);
	f->reviewed_records = records;
}

enum err loop_reach_start(struct loop *l, const char *data)
{
	struct loop_reach *r = calloc(1, sizeof(*r));
	char dir[PATHS_MAX + sizeof(REACH_DIRECTORY)];

	if (!r)
		return fail(ERR_NOMEM);
	(void)snprintf(dir, sizeof(dir), "%s/" REACH_DIRECTORY, data);
	r->loop = l;
	r->data = strdup(data);
	r->consents = consents_load(data);
	r->members = map_new();
	if (r->data && r->consents && r->members)
		r->link = reach_link_new(l->link, dir, review_soon, r);
	l->reach = r;
	if (!r->link) {
		loop_reach_free(l);
		return fail(ERR_NOMEM);
	}
	(void)uv_timer_init(&l->uv, &r->timer); /* cannot fail */
	r->timer.data = r;
	l->changed_folders = loop_reach_review;
	return ERR_OK;
}

void loop_reach_end(struct loop *l)
{
	if (!l->reach)
		return;
	if (l->reach->is_unsaved)
		consents_save(l->reach->consents, l->reach->data);
	l->reach->has_ended = true;
	uv_close((uv_handle_t *)&l->reach->timer, NULL);
}

void loop_reach_free(struct loop *l)
{
	if (!l->reach)
		return;
	map_free(l->reach->consents);
	map_free(l->reach->members);
	free(l->reach->data);
	free(l->reach);
	l->reach = NULL;
}

/* ---- other threads ---- */

struct configuring {
	struct loop *loop;
	enum reach_consent consent;
	const char *nodes;
};

static enum err configure_job(void *arg)
{
	const struct configuring *c = arg;
	struct loop *l = c->loop;
	struct loop_reach *r = l->reach;

	if (r->has_ended)
		return ERR_OK;
	r->consent = c->consent;
	reach_link_configure(r->link, c->consent, c->nodes);
	loop_lock(l);
	r->self.program = reach_link_program(r->link);
	loop_unlock(l);
	for (const struct session *s = l->sessions; s < l->sessions + l->session_count; s++)
		if (s->member)
			loop_reach_note_consent(l, &s->who, s->features);
	review_soon(r);
	return ERR_OK;
}

static enum reach_consent read_consent(const struct conf *conf)
{
	struct conf_setting setting;
	char why[CONF_WHY];

	if (conf->dht == CONF_YES)
		return REACH_CONSENT_YES;
	const bool is_given =
		conf_lookup(conf, CONF_DHT_KEY, &setting, why, sizeof(why)) && setting.is_given;

	return is_given ? REACH_CONSENT_NO : REACH_CONSENT_UNKNOWN;
}

void loop_reach_configure(struct loop *l, const struct conf *conf)
{
	struct configuring c = {l, read_consent(conf), conf->dht_nodes};

	if (l->reach)
		(void)!loop_call(l, configure_job, &c); /* The job cannot fail. */
}

struct testing {
	struct loop_reach *reach;
	uint32_t id;
};

static enum err test_job(void *arg)
{
	struct testing *t = arg;

	t->id = is_on(t->reach) ? reach_link_test(t->reach->link) : 0;
	return ERR_OK;
}

uint32_t loop_reach_test(struct loop *l)
{
	struct testing t = {l->reach, 0};

	return loop_call(l, test_job, &t) ? 0 : t.id;
}

struct loop_reach_self loop_reach_self(struct loop *l)
{
	struct loop_reach_self self = {.program = REACH_PROGRAM_OFF};

	loop_lock(l);
	if (l->reach)
		self = l->reach->self;
	loop_unlock(l);
	return self;
}

struct loop_reach_member loop_reach_member(struct loop *l, const struct device_id *device)
{
	struct loop_reach_member m = {.verdict = REACH_SKIP_NOT_MEMBER};

	if (!l->reach)
		return m;
	loop_lock(l);
	const struct sought s = find_sought(l->reach->members, device);

	m.consent = consents_get(l->reach->consents, device);
	loop_unlock(l);
	m.verdict = s.verdict;
	m.is_absent = s.is_absent;
	m.progress = s.progress;
	return m;
}
