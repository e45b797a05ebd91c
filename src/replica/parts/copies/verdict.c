// SPDX-License-Identifier: MIT
/* verdict.c - see verdict.h */
#include "replica/parts/copies/verdict.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_distrust.h"

/* What can be inferred about copies on devices that report nothing. */
enum inference {
	INFERRED_NONE,
	INFERRED_HELPER, /* it was written here, and a helper may have stored it */
	INFERRED_COPY,
	INFERRED_UNKNOWN,
	INFERRED_AUTHOR_LEFT, /* and no other member is known to have it */
};

static bool is_excluded(const struct verdict_scope *scope, const struct device_id *device)
{
	return scope->without && device_equal(scope->without, device);
}

/* Return true if a device is a member on whose store this one may rely. */
static bool is_relied_on(struct node *n, const struct verdict_scope *scope,
			 const struct device_id *device)
{
	if (is_excluded(scope, device))
		return false;
	if (node_role(n, device) == ROLE_NONE)
		return false;
	return !node_distrust_has(n, device);
}

struct verdict_scope verdict_scope(struct node *n, const struct device_id *without)
{
	struct verdict_scope scope = {without, stable_withdrawals(n->stable) > 0};
	const struct member_record *m;
	struct holding_rule rule;
	struct hash hash;

	for (uint32_t at = 0; (m = roster_next_said(n->roster, &at, &hash));) {
		if (m->kind != MEMBER_KEEP)
			continue;
		const bool is_still_keeper = is_relied_on(n, &scope, &m->subject) &&
					     keepers_rule(n->keepers, &m->subject, &rule);

		if (!m->keeps || !is_still_keeper)
			scope.keeper_has_stopped = true;
	}
	return scope;
}

/* ---- inferences ---- */

static bool has_stopped(struct node *n, const struct device_id *device)
{
	const struct keepers_contact *c = keepers_contact(n->keepers, device);

	return c && c->store >= STORE_STOPPED;
}

/* Return true if another member has the changes that made the file as it is here. */
static bool is_delivered(struct node *n, const struct verdict_scope *scope, struct inode_id file)
{
	const struct holding_rule everything = {NULL, NULL};

	for (uint32_t i = 0; i < spread_count(n->spread); i++) {
		const struct peer *p = spread_at(n->spread, i);

		if (!is_excluded(scope, &p->device) && node_is_pushed_to(n, file, p->session))
			return true;
	}
	for (uint32_t i = 0; i < roster_count(n->roster); i++) {
		const struct roster_member *m = roster_at(n->roster, i);
		const struct vector *known = stable_known(n->stable, &m->device);

		if (!known || !core_is_other_member(n, m))
			continue;
		if (!is_relied_on(n, scope, &m->device) || has_stopped(n, &m->device))
			continue;
		if (holding_was_under(n->view, file, &everything, known))
			return true;
	}
	return false;
}

static bool has_helper(struct node *n, const struct verdict_scope *scope)
{
	for (uint32_t i = 0; i < roster_count(n->roster); i++) {
		const struct roster_member *m = roster_at(n->roster, i);

		if (m->role == ROLE_HELPER && is_relied_on(n, scope, &m->device))
			return true;
	}
	return false;
}

static enum inference infer(struct node *n, const struct verdict_scope *scope,
			    struct verdict_file f, bool is_kept_here)
{
	const struct device_id *self = &n->config.device.pub;
	struct manifest manifest = {.is_inline = true};
	struct node_stat st;

	if (node_is_written(n, f.file))
		return is_excluded(scope, self) ? INFERRED_AUTHOR_LEFT : INFERRED_NONE;
	if (node_stat(n, f.shown, 0, &st) ||
	    (st.a.content.len && manifest_decode(st.a.content, &manifest)))
		return INFERRED_UNKNOWN;
	const struct device_id creator = node_author_device(n, f.file.inc);
	const struct device_id author =
		st.a.version.inc ? node_author_device(n, st.a.version.inc) : creator;

	if (device_equal(&author, self) && !is_excluded(scope, self)) {
		if (manifest.is_inline)
			return is_delivered(n, scope, f.file) ? INFERRED_COPY : INFERRED_NONE;
		if (has_helper(n, scope) && is_delivered(n, scope, f.file))
			return INFERRED_HELPER;
		return INFERRED_NONE;
	}
	if (!is_relied_on(n, scope, &author)) {
		if (manifest.is_inline && is_delivered(n, scope, f.file))
			return INFERRED_COPY;
		if (f.is_local && has_helper(n, scope)) /* as for a file of this device */
			return INFERRED_UNKNOWN;
		if (!f.is_local &&
		    node_distrust_has(n, &author)) /* It may still supply the file. */
			return INFERRED_UNKNOWN;
		return INFERRED_AUTHOR_LEFT;
	}
	if (has_stopped(n, &author))
		return INFERRED_UNKNOWN;
	if (manifest.is_inline)
		return INFERRED_COPY;
	if (roster_has_rejoined(n->roster, &author)) /* It may have a new store. */
		return INFERRED_UNKNOWN;
	if (!device_equal(&author, &creator)) /* It may have changed a part, without the rest. */
		return INFERRED_UNKNOWN;
	if (is_kept_here || scope->keeper_has_stopped) /* It may have evicted the file. */
		return INFERRED_UNKNOWN;
	return INFERRED_COPY;
}

/* ---- the verdict ---- */

/* Judge a file of which no keeper's copy counts. */
static enum verdict_kind kind_without_promise(const struct verdict *v, bool is_local,
					      enum inference others)
{
	if (v->best == COPY_PROBABLE)
		return VERDICT_RENEWING;
	if (v->best == COPY_LAPSED)
		return VERDICT_UNCONFIRMED;
	if (!is_local)
		return others == INFERRED_AUTHOR_LEFT ? VERDICT_NO_HOLDER : VERDICT_AUTHOR_ONLY;
	if (others == INFERRED_NONE)
		return VERDICT_ONLY_HERE;
	if (others == INFERRED_AUTHOR_LEFT) /* A departed author is no copy. */
		return VERDICT_ONLY_HERE;
	if (v->is_kept_here)
		return VERDICT_KEPT_HERE;
	return others == INFERRED_COPY ? VERDICT_ALSO_ELSEWHERE : VERDICT_MAYBE_ELSEWHERE;
}

struct verdict verdict_of(struct node *n, const struct verdict_scope *scope,
			  struct verdict_file file)
{
	const struct device_id *self = &n->config.device.pub, *keeper;
	struct verdict v = {.best = COPY_NONE};
	struct holding_rule rule;

	file.is_local &= !is_excluded(scope, self);
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));) {
		if (is_excluded(scope, keeper))
			continue;
		const enum copy_grade grade = grade_of(n, file.file, keeper);

		v.assigned += grade >= COPY_ASSIGNED;
		v.promised += grade >= COPY_PROMISED;
		v.checked += grade >= COPY_CHECKED;
		if (grade > v.best) {
			v.best = grade;
			v.best_keeper = *keeper;
		}
	}
	v.is_kept_here = keepers_rule(n->keepers, self, &rule) &&
			 holding_is_under(n->view, file.file, &rule);
	if (v.promised) {
		const uint32_t places = v.promised + file.is_local;

		v.kind = places >= 2 ? VERDICT_SAFE : VERDICT_ONE_KEEPER;
		return v;
	}
	assert(v.best < COPY_PROMISED);
	const enum inference others = infer(n, scope, file, v.is_kept_here);

	v.needs_upload = others == INFERRED_NONE || others == INFERRED_HELPER;
	v.kind = kind_without_promise(&v, file.is_local, others);
	return v;
}

static bool is_unresponsive(struct node *n, const struct device_id *device)
{
	for (uint32_t i = 0; i < spread_count(n->spread); i++) {
		const struct source *source =
			fetch_source(n->fetch, spread_at(n->spread, i)->session);

		if (source && device_equal(&spread_at(n->spread, i)->device, device))
			return source_is_unresponsive(source, n->now);
	}
	return false;
}

struct verdict_sources verdict_sources(struct node *n, struct inode_id file, struct dot version)
{
	const struct device_id author = node_author_device(n, version.inc), *keeper;
	struct verdict_sources s = {.has_author = grade_is_reachable(n, &author)};

	s.is_author_unresponsive = is_unresponsive(n, &author);
	for (uint32_t i = 0; i < spread_count(n->spread); i++) {
		const struct device_id *peer = &spread_at(n->spread, i)->device;

		s.has_direct_author |= device_equal(peer, &author);
		s.has_candidate = s.has_candidate || node_role(n, peer) == ROLE_HELPER ||
				  node_distrust_has(n, peer) ||
				  grade_of(n, file, peer) != COPY_NONE;
	}
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));) {
		const enum copy_grade grade = grade_of(n, file, keeper);

		if (grade_is_reachable(n, keeper)) {
			if (grade < COPY_PROMISED)
				continue;
			s.has_keeper = true;
			s.has_answering_keeper |= !is_unresponsive(n, keeper);
		} else if (grade >= COPY_PROBABLE) {
			s.absent_keeper = keeper;
		} else if (grade != COPY_NONE && !device_equal(keeper, &author)) {
			s.unasked_keeper = keeper;
		}
	}
	return s;
}
