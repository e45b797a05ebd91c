// SPDX-License-Identifier: MIT
/*
 * person_view.c - apply the rules of src/person to this daemon's folders
 *
 * Nothing is cached, so a request that follows a revocation never sees an older decision.
 *
 * I1  One thread at a time decides and executes, so an older decision never replaces a newer one.
 */
#include "daemon/rpc/person_view.h"
#include "base/cleanup.h"
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/paper_state.h"
#include "daemon/unopened.h"
#include "folder/hostcolleagues.h"
#include "folder/hostdistrust.h"
#include "folder/jobs/hostpersonal.h"
#include "folder/jobs/sealed_attrs.h"
#include "os/clock.h"
#include "person/coverage.h"
#include "person/mine_answers.h"
#include "person/revocations.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* I1; before any folder's lock */

/* ---- gathering ---- */

static enum err read_folder(struct daemon *d, struct folder *f, struct membership *ret)
{
	const bool is_removed = loop_own_removal(d->loop, f) != REMOVAL_NONE;

	*ret = (struct membership){.id = f->id};
	memcpy(ret->name, f->name, sizeof(ret->name));
	host_lock(f->host);
	struct node *n = host_node(f->host);
	const struct people *people = node_people_get(n);
	const enum err e = people ? membership_read(ret, node_people_roster(n), people) : ERR_NOMEM;

	for (size_t k = 0; k < ret->seats_count; k++)
		ret->seats[k].until_ms = node_dates_until(n, &ret->seats[k].device);
	ret->own_role = is_removed ? ROLE_NONE : node_role(n, &d->device.pub);
	hostcolleagues_begin_review(f->host);
	host_unlock(f->host);
	for (size_t k = 0; k < ret->invitations_count; k++)
		ret->invitations[k].is_for_own =
			offer_state_get(OFFERS_PAIRINGS, ret->invitations[k].token.b, NULL);
	return e;
}

static void read_folders(struct daemon *d, struct wr *list)
{
	struct membership folder;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		list->bad |= read_folder(d, f, &folder) != ERR_OK;
		if (!list->bad)
			wr_raw(list, &folder, sizeof(folder));
		if (list->bad)
			membership_fini(&folder);
	}
}

static bool keeps_offers(const struct daemon *d)
{
	char dir[PATHS_MAX], why[CONF_WHY];

	if (conf_get(d->paths.config, "device.keep_offers", dir, sizeof(dir), why, sizeof(why)))
		return d->conf.keep_offers[0];
	return dir[0];
}

static struct mine_facts gather(struct daemon *d, struct person_view *v)
{
	enum mine_sharing sharing = MINE_ONE_PERSON;
	const bool has_sharing = person_state_read_sharing(&sharing);

	read_folders(d, &v->folders);
	person_state_read_known(&v->known);
	person_state_read_answers(&v->answers);
	person_state_read_reports(&v->reports);
	person_state_read_endings(&v->endings);
	person_state_read_dismissed(&v->dismissed);
	v->paper = paper_state_get(&d->paths);
	return (struct mine_facts){.self = d->device.pub,
				   .paper = v->paper.exists ? &v->paper.key : NULL,
				   .keeps_offers = keeps_offers(d),
				   .lacks_folders = unopened_count(d->unopened) > 0,
				   .is_upgraded = !has_sharing,
				   .sharing = sharing,
				   .known = (const void *)v->known.at,
				   .known_count = v->known.len / sizeof(struct mine_known),
				   .folders = (const void *)v->folders.at,
				   .answers = (const void *)v->answers.at,
				   .reports = (const void *)v->reports.at,
				   .endings = (const void *)v->endings.at,
				   .dismissed = (const void *)v->dismissed.at,
				   .folders_count = v->folders.len / sizeof(struct membership),
				   .answers_count = v->answers.len / sizeof(struct mine_answer),
				   .reports_count = v->reports.len / sizeof(struct mine_report),
				   .endings_count = v->endings.len / sizeof(struct mine_ending),
				   .dismissed_count = v->dismissed.len / sizeof(struct hash)};
}

/* STORED(0.6.0): release 0.6.0 has deleted each yes that a revocation had ended, so the others
 * still hold. */
static void stamp_old_answers(const struct mine_facts *facts, struct mine_answer *answers)
{
	for (size_t k = 0; k < facts->answers_count; k++)
		if (answers[k].stamp_ms == PERSON_STATE_NO_STAMP)
			answers[k].stamp_ms =
				answers[k].role == ROLE_NONE
					? (uint64_t)MAX(clock_wall_ms(), (int64_t)1)
					: mine_newest_removal_ms(facts, &answers[k].device);
}

static struct person_view *decide(struct daemon *d)
{
	struct person_view *v = calloc(1, sizeof(*v));

	if (!v)
		return NULL;
	const struct mine_facts facts = gather(d, v);

	stamp_old_answers(&facts, (void *)v->answers.at);
	if (!v->folders.bad && !v->answers.bad && !v->reports.bad && !v->endings.bad &&
	    !v->dismissed.bad && !v->known.bad)
		v->mine = mine_decide(&facts);
	if (!v->mine || person_state_write(v->mine))
		person_view_free(&v);
	return v;
}

void person_view_free(struct person_view **view)
{
	struct person_view *v = *view;

	if (!v)
		return;
	struct membership *folders = (void *)v->folders.at;

	mine_free(v->mine);
	for (size_t k = 0; k < v->folders.len / sizeof(*folders); k++)
		membership_fini(&folders[k]);
	wr_fini(&v->folders);
	wr_fini(&v->answers);
	wr_fini(&v->reports);
	wr_fini(&v->endings);
	wr_fini(&v->dismissed);
	wr_fini(&v->known);
	free(v);
	*view = NULL;
}

const struct membership *person_view_folder(const struct person_view *view, const char *name)
{
	const struct mine_facts *facts = &view->mine->facts;

	for (size_t k = 0; k < facts->folders_count; k++)
		if (strcmp(facts->folders[k].name, name) == 0)
			return &facts->folders[k];
	return NULL;
}

/* ---- answers ---- */

static enum err put_answer(const struct mine *m, const struct person_answer *given, int64_t wall_ms)
{
	const uint64_t now_ms = (uint64_t)MAX(wall_ms, (int64_t)0);
	const struct mine_answer answer =
		mine_make_answer(m, &given->device, given->role, given->origin, now_ms);
	auto_wr overruled = {0};

	/* This comes first, so that no saved state makes two people's computers one person's. */
	if (given->role != ROLE_NONE &&
	    mine_may_be_second_person(m, &given->device, given->origin) &&
	    person_state_put_sharing(given->if_second))
		return fail(ERR_NOMEM);
	mine_list_overruled(m, &answer, &overruled);
	enum err e = overruled.bad ? fail(ERR_NOMEM) : person_state_put_answer(&answer);

	for (size_t at = 0; !e && at < overruled.len; at += HASH_LEN)
		e = offer_state_put(OFFERS_DISREGARDED, overruled.at + at, bytes_text(""));
	return e;
}

struct admission {
	struct device_id joiner;
	enum role role;
	int64_t wall_ms;
};

/* Another admin could put the token into an admission of any device, so the author matters. */
static bool find_admission(struct daemon *d, const struct hash *token, struct admission *ret)
{
	const struct member_record *m;
	bool is_found = false;
	struct folder *f;
	struct hash unused;

	for (uint32_t i = 0; !is_found && (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		host_lock(f->host);
		const struct roster *roster = node_people_roster(host_node(f->host));

		for (uint32_t k = 0; !is_found && (m = roster_next_said(roster, &k, &unused));) {
			is_found = m->kind == MEMBER_ADD &&
				   device_equal(&m->author, &d->device.pub) &&
				   memcmp(m->token.b, token->b, HASH_LEN) == 0;
			*ret = (struct admission){m->subject, (enum role)m->role, m->wall_ms};
		}
		host_unlock(f->host);
	}
	return is_found;
}

/* A pairing shows only the other device's name.  Its key is known when it has joined.  Returns true
 * if the pairing has ended. */
static bool complete_pairing(struct daemon *d, const struct person_pairing *pairing)
{
	struct admission a;

	if (!find_admission(d, &pairing->token, &a))
		return clock_wall_ms() > pairing->expires_ms;
	const struct person_answer answer = {a.joiner, pairing->is_own ? a.role : ROLE_NONE,
					     MINE_INVITED, pairing->if_second};
	auto_view v = decide(d);

	if (!v || put_answer(v->mine, &answer, a.wall_ms))
		return false;
	for (size_t k = 0; k < pairing->folders_count; k++) {
		const struct person_promise promise = {a.joiner, pairing->folders[k]};

		if (person_state_put_promise(&promise))
			return false;
	}
	return true;
}

static void complete_pairings(struct daemon *d)
{
	auto_wr list = {0};

	person_state_read_pairings(&list);
	const struct person_pairing *pairings = (const void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*pairings); k++)
		if (complete_pairing(d, &pairings[k]))
			person_state_remove_pairing(&pairings[k]);
}

enum err person_view_answer(struct daemon *d, const struct person_answer *answer)
{
	(void)pthread_mutex_lock(&mutex);
	complete_pairings(d); /* Their answers are older than this one. */
	auto_view v = decide(d);
	const enum err e = v ? put_answer(v->mine, answer, clock_wall_ms()) : fail(ERR_NOMEM);

	(void)pthread_mutex_unlock(&mutex);
	return e;
}

enum err person_view_set_shared(struct daemon *d, bool is_shared)
{
	(void)pthread_mutex_lock(&mutex);
	complete_pairings(d);
	const enum err e =
		person_state_put_sharing(is_shared ? MINE_SEVERAL_PEOPLE : MINE_ONE_PERSON);

	(void)pthread_mutex_unlock(&mutex);
	return e;
}

void person_view_note_leaving(struct daemon *d)
{
	struct folder *f = loop_at(d->loop, 0);

	if (f) {
		loop_put(d->loop, f);
		return;
	}
	if (unopened_count(d->unopened) > 0)
		return;
	(void)pthread_mutex_lock(&mutex);
	person_state_clear();
	paper_state_forget(&d->paths);
	(void)pthread_mutex_unlock(&mutex);
	(void)!offer_state_save(); /* After a failure, the next review saves it. */
}

/* ---- executing ---- */

static void add_distrusted(void *list, const struct revocations_finding *finding)
{
	if (finding->effect == REVOCATION_COUNTS)
		wr_raw(list, &finding->member->device, sizeof(struct device_id));
}

static void set_circle(struct host *h, const struct person_view *v, const struct membership *folder)
{
	static struct personal_circle circle; /* too large for the stack; I1 protects it */

	personal_circle_decide(v->mine, &v->paper, folder, &circle);
	hostpersonal_set_circle(h, &circle);
}

static enum err stop_at_copy(void *has_copies, const char *, struct bytes)
{
	*(bool *)has_copies = true;
	return ERR_CANCELED;
}

static enum colleagues find_colleagues(struct host *h, const struct mine *m,
				       const struct membership *folder)
{
	bool has_copies = false;

	if (coverage_keeps_env_personal(m, folder, host_wall_ms(h)))
		return COLLEAGUES_SOME;
	(void)!sealed_attrs_each_copy(h, PERSONAL_COPY_PREFIX, stop_at_copy, &has_copies);
	return has_copies ? COLLEAGUES_FORMER : COLLEAGUES_NONE;
}

static void tell_folders(struct daemon *d, const struct person_view *v)
{
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		const struct membership *folder = person_view_folder(v, f->name);
		auto_wr list = {0};

		if (!folder) /* It has opened just now, and that causes another review. */
			continue;
		set_circle(f->host, v, folder);
		hostcolleagues_set(f->host, find_colleagues(f->host, v->mine, folder));
		revocations_each(v->mine, folder, add_distrusted, &list);
		if (list.bad)
			continue;
		/* After a failure the folder keeps its set, and the next view tries again. */
		(void)!hostdistrust_set(f->host, (const void *)list.at,
					(uint32_t)(list.len / sizeof(struct device_id)));
	}
}

struct person_view *person_view_take(struct daemon *d)
{
	(void)pthread_mutex_lock(&mutex);
	complete_pairings(d);
	struct person_view *v = decide(d);

	if (v)
		tell_folders(d, v);
	(void)pthread_mutex_unlock(&mutex);
	return v;
}

void person_view_refresh(struct daemon *d)
{
	struct person_view *v = person_view_take(d);

	person_view_free(&v);
}
