// SPDX-License-Identifier: MIT
/* grade.c - see grade.h */
#include "replica/parts/copies/grade.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/transfer/relay.h"
#include <stdio.h>

enum copy_grade grade_of(struct node *n, struct inode_id file, const struct device_id *device)
{
	const enum copy_grade by_promise = node_holds(n, file, device);

	if (by_promise == COPY_NONE)
		return COPY_NONE;
	if (by_promise == COPY_PROMISED)
		return node_contact_is_doubtful(n, device) ? COPY_PROMISED : COPY_CHECKED;
	const struct keepers_contact *contact = keepers_contact(n->keepers, device);

	assert(contact);
	if (node_is_written(n, file)) /* No other device has these writes. */
		return COPY_ASSIGNED;
	if (contact->store >= STORE_STOPPED) /* The keeper has reported a failure. */
		return COPY_ASSIGNED;
	if (contact->is_replaced) /* It has probably been reinstalled. */
		return COPY_ASSIGNED;
	if (!keepers_last_promise_covers(n->keepers, device, file))
		return COPY_ASSIGNED;
	return contact->state == KEEPERS_SILENT ? COPY_LAPSED : COPY_PROBABLE;
}

uint32_t grade_count(struct node *n, struct inode_id file, enum copy_grade min,
		     const struct device_id *without)
{
	const struct device_id *keeper;
	uint32_t count = 0;

	assert(min > COPY_NONE);
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		if (!without || !device_equal(keeper, without))
			count += grade_of(n, file, keeper) >= min;
	return count;
}

void grade_holders(struct node *n, struct inode_id file, char *buf, size_t size)
{
	size_t len = 0;

	assert(size > 0);
	buf[0] = 0;
	for (uint32_t i = 0; i < roster_count(n->roster); i++) {
		const struct roster_member *m = roster_at(n->roster, i);

		if (len + strlen(m->name) + 2 <= size &&
		    grade_of(n, file, &m->device) >= COPY_PROMISED)
			len += (size_t)snprintf(buf + len, size - len, "%s%s", len ? "\n" : "",
						m->name);
	}
}

const struct device_id *grade_next_keeper(struct node *n, uint32_t *position)
{
	return keepers_next(n->keepers, position);
}

bool grade_is_silent(const struct grade_silent *silent, const struct device_id *keeper)
{
	for (uint32_t i = 0; silent && i < silent->count; i++)
		if (device_equal(&silent->keepers[i], keeper))
			return true;
	return false;
}

static bool meets(struct node *n, const struct device_id *keeper, enum grade_demand demand,
		  const struct grade_silent *silent)
{
	const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

	if (grade_is_silent(silent, keeper)) /* It will be absent once its session has ended. */
		return true;
	if (contact->is_online && contact->store == STORE_BUCKET_FAILS)
		return false;
	if (demand == GRADE_USABLE)
		return true;
	if (contact->check == CHECK_OVERDUE)
		return false;
	if (demand == GRADE_NOT_FAILING)
		return true;
	if (contact->state != KEEPERS_REACHABLE) /* It cannot be asked. */
		return true;
	/* A damaged store stays doubtful after it has passed, but promises no damaged file. */
	if (contact->check == CHECK_PASSED)
		return true;
	return !node_contact_is_doubtful(n, keeper);
}

uint32_t grade_count_meeting(struct node *n, struct inode_id file, enum grade_demand demand,
			     const struct grade_silent *silent)
{
	const struct device_id *keeper;
	uint32_t count = 0;

	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		count += meets(n, keeper, demand, silent) &&
			 grade_of(n, file, keeper) >= COPY_PROMISED;
	return count;
}

uint32_t grade_count_failing(struct node *n, enum grade_demand demand,
			     const struct grade_silent *silent)
{
	const struct device_id *keeper;
	uint32_t count = 0;

	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		count += !meets(n, keeper, demand, silent);
	return count;
}

const struct device_id *grade_find_checking(struct node *n, const struct grade_silent *silent)
{
	const struct device_id *keeper;

	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));) {
		const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

		if (grade_is_silent(silent, keeper))
			continue;
		if (contact->check == CHECK_ASKED || contact->check == CHECK_OVERDUE)
			return keeper;
	}
	return NULL;
}

bool grade_is_reachable(struct node *n, const struct device_id *device)
{
	struct device_id through;

	for (uint32_t i = 0; i < spread_count(n->spread); i++)
		if (device_equal(&spread_at(n->spread, i)->device, device))
			return true;
	return relay_route(n->relay, device, &through);
}
