// SPDX-License-Identifier: MIT
/* default_labels.c - record in the rosters which computers are other people's (R28) */
#include "daemon/rpc/offers/default_labels.h"
#include "folder/bucket/hostbucket.h"
#include "person/colleagues.h"

/* Write the record for a device's id or an invitation's token. */
static void write_label(struct daemon *d, const struct folder_id *folder, struct bytes id)
{
	struct people_record record = {.action = PEOPLE_FOREIGN};
	struct event ev = {.kind = EV_INVITE, .invite.record = &record};
	struct folder *f;

	assert(id.len == sizeof(record.id.b));
	memcpy(record.id.b, id.at, id.len);
	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		if (memcmp(&f->id, folder, sizeof(*folder)) != 0)
			continue;
		if (hostbucket_is_read_only(f->host))
			continue;
		const enum err e = host_step(f->host, &ev);

		if (e && e != ERR_REFUSED) /* This device is still joining, or was just demoted. */
			report(REPORT_WARN, "%s: cannot record that a computer is not yours: %s",
			       f->name, err_text(e));
	}
}

void default_labels_review(struct daemon *d, const struct person_view *view)
{
	const struct mine_facts *facts = &view->mine->facts;

	for (size_t i = 0; i < facts->folders_count; i++) {
		const struct membership *folder = &facts->folders[i];

		for (size_t k = 0; k < folder->seats_count; k++)
			if (colleagues_needs_label(view->mine, folder, &folder->seats[k]))
				write_label(d, &folder->id, BYTES_OF(folder->seats[k].device.b));
	}
}

void default_labels_mark_invitation(struct daemon *d, const struct folder_id *folder,
				    const struct hash *token)
{
	write_label(d, folder, BYTES_OF(token->b));
}
