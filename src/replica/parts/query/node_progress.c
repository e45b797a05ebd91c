// SPDX-License-Identifier: MIT
/*
 * node_progress.c - whether another member has everything that this device knows of
 *
 * A connected member says what it has in its session.  For any other, its latest acknowledgement
 * counts, which members pass on.  That may be some seconds older than its last contact, so a member
 * can have more than it has confirmed, but never less.
 */
#include "replica/parts/query/node_progress.h"
#include "replica/parts/core/core.h"

static const char *const names[PROGRESS_STATES] = {[PROGRESS_LACKS_CHANGES] = "lacks_changes",
						   [PROGRESS_LACKS_FILES] = "lacks_files",
						   [PROGRESS_UNKNOWN] = "unknown",
						   [PROGRESS_COMPLETE] = "complete"};

static enum progress judge_report(const struct progress_facts *facts)
{
	if (!facts->has_reported)
		return PROGRESS_UNKNOWN;
	if (facts->lacks_bundles)
		return PROGRESS_LACKS_CHANGES;
	if (facts->has_quarantine)
		return PROGRESS_LACKS_CHANGES;
	if (facts->has_unpublished)
		return PROGRESS_LACKS_CHANGES;
	if (facts->is_keeper && !facts->has_promised)
		return PROGRESS_LACKS_FILES;
	return PROGRESS_COMPLETE;
}

enum progress node_progress_judge(const struct progress_facts *facts)
{
	const enum progress progress = judge_report(facts);

	return facts->is_paused ? MAX(progress, (enum progress)PROGRESS_UNKNOWN) : progress;
}

/* A member has its own changes, even if it wrote them after its last report. */
static bool lacks_bundles(struct node *n, const struct device_id *device, const struct vector *held)
{
	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct log_inc *log = log_inc_at(n->log, k);

		if (!device_equal(&log->device, device) && vector_get(held, log->inc) < log->seq)
			return true;
	}
	return false;
}

static void add_report(struct node *n, const struct device_id *device, struct progress_facts *facts)
{
	struct ack ack;

	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (!p->greeted || !device_equal(&p->device, device))
			continue;
		facts->has_reported = true;
		facts->lacks_bundles = lacks_bundles(n, device, p->theirs);
		return;
	}
	if (!stable_latest(n->stable, device, &ack))
		return;
	facts->has_reported = true;
	facts->lacks_bundles = lacks_bundles(n, device, ack.held);
	ack_fini(&ack);
}

static bool has_promised(struct node *n, const struct device_id *keeper)
{
	const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

	if (!contact || contact->state == KEEPERS_SILENT || contact->store == STORE_DAMAGED)
		return false;
	return keepers_progress(n->keepers, keeper, NULL) == KEEPERS_COMPLETE;
}

enum progress node_progress_of(struct node *n, const struct device_id *device, bool is_paused)
{
	struct progress_facts facts = {
		.has_quarantine = stable_aside(n->stable, device) > 0,
		.has_unpublished = outbox_count(n->outbox) > 0,
		.is_paused = is_paused,
		.is_keeper = keepers_rule(n->keepers, device, &(struct holding_rule){})};

	assert(!device_equal(device, &n->config.device.pub));
	add_report(n, device, &facts);
	facts.has_promised = facts.is_keeper && has_promised(n, device);
	return node_progress_judge(&facts);
}

const char *node_progress_name(enum progress progress)
{
	assert(progress < PROGRESS_STATES);
	return names[progress];
}

enum progress node_progress_parse(const char *name)
{
	for (enum progress progress = 0; progress < PROGRESS_STATES; progress++)
		if (strcmp(name, names[progress]) == 0)
			return progress;
	return PROGRESS_UNKNOWN;
}
