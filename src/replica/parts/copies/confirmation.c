// SPDX-License-Identifier: MIT
/* confirmation.c - see confirmation.h */
#include "replica/parts/copies/confirmation.h"
#include "replica/content/unpublished.h"
#include "replica/parts/core/core.h"

enum confirmation_state confirmation_judge(const struct confirmation_facts *f)
{
	if (f->grade == COPY_NONE)
		return CONFIRMATION_UNNEEDED;
	if (f->grade >= COPY_LAPSED) /* Its last promise covers the file as it is now. */
		return CONFIRMATION_GIVEN;
	if (!f->has_seen)
		return f->is_available ? CONFIRMATION_COMING : CONFIRMATION_DELAYED;
	if (f->is_excluded)
		return CONFIRMATION_DENIED;
	/* It has promised these contents, and only the file's names have changed since. */
	return CONFIRMATION_GIVEN;
}

bool confirmation_is_available(struct node *n, const struct device_id *keeper)
{
	const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

	assert(contact);
	return contact->state == KEEPERS_REACHABLE && contact->store < STORE_BUCKET_FAILS;
}

static bool has_seen(struct node *n, const struct ack_promise *promise, struct dot version)
{
	struct where bundle;

	if (!promise)
		return false;
	/* A version without a bundle is either not published yet, or older than the log. */
	if (!log_dots_find(n->log, version, &bundle))
		return !unpublished_has_records(n->content);
	return vector_get(promise->through, bundle.inc) >= bundle.seq;
}

struct confirmation confirmation_of(struct node *n, struct inode_id shown, struct inode_id file)
{
	struct confirmation best = {.state = CONFIRMATION_UNNEEDED};
	const struct device_id *keeper;
	struct view_attr attr;

	if (view_stat(n->view, shown, &attr) || attr.type != TYPE_FILE)
		return best;
	const struct dot version = attr.version;
	const struct device_id author = node_author_device(n, version.inc);

	if (!device_equal(&author, &n->config.device.pub))
		return best;
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));) {
		const struct ack_promise *promise = stable_promise_of(n->stable, keeper);
		const struct confirmation_facts facts = {
			.grade = grade_of(n, file, keeper),
			.is_available = confirmation_is_available(n, keeper),
			.has_seen = has_seen(n, promise, version),
			.is_excluded = promise && ack_excludes(promise, file)};
		const enum confirmation_state state = confirmation_judge(&facts);

		if (state < best.state)
			best = (struct confirmation){state, *keeper};
	}
	return best;
}
