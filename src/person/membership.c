// SPDX-License-Identifier: MIT
/* membership.c - one folder's roster, as typed values */
#include "person/membership.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "replica/members/roster_departures.h"
#include <stddef.h>

static_assert(offsetof(struct membership_seat, device) == 0, "it is the key for sorting");
static_assert(offsetof(struct membership_removal, subject) == 0, "it is the key for sorting");

static int compare_devices(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct device_id));
}

static const void *find(const struct device_id *device, const void *sorted, size_t count,
			size_t size)
{
	return count ? bsearch(device, sorted, count, size, compare_devices) : NULL;
}

static void *take(struct wr *list, size_t size, size_t *ret_count)
{
	size_t len;
	void *array = wr_take(list, &len);

	*ret_count = len / size;
	return array;
}

/* Take the array out of a buffer, and sort it by the device at the start of each element. */
static void *take_sorted(struct wr *list, size_t size, size_t *ret_count)
{
	if (list->len)
		qsort(list->at, list->len / size, size, compare_devices);
	return take(list, size, ret_count);
}

static enum err read_seats(struct membership *folder, const struct roster *roster,
			   const struct people *people)
{
	auto_wr list = {0};

	for (uint32_t k = 0; k < roster_count(roster); k++) {
		const struct roster_member *m = roster_at(roster, k);
		struct membership_seat seat = {
			.device = m->device,
			.role = m->role,
			.is_key = m->sheet,
			.admitted_by = roster_departures_admission(roster, m)->author,
			.label = roster_people_label_of(people, &m->device)};

		memcpy(seat.name, m->name, sizeof(seat.name));
		wr_raw(&list, &seat, sizeof(seat));
		if (k == 0)
			folder->founder = m->device;
	}
	if (list.bad)
		return fail(ERR_NOMEM);
	folder->seats = take_sorted(&list, sizeof(*folder->seats), &folder->seats_count);
	return ERR_OK;
}

/* Return true if a recovery key has admitted a device again.  Only an owner key also undoes the
 * removal in the roster. */
static bool is_recovered(const struct membership *folder, const struct membership_seat *seat)
{
	const struct membership_seat *by = membership_seat(folder, &seat->admitted_by);

	return seat->role != ROLE_NONE && by && by->is_key;
}

static enum err read_removals(struct membership *folder, const struct roster *roster,
			      const struct people *people)
{
	const struct member_record *m;
	struct hash record, last;
	auto_wr list = {0};

	for (uint32_t cursor = 0; (m = roster_departures_next(roster, &cursor, &record));) {
		const struct membership_seat *seat = membership_seat(folder, &m->subject);

		if (!seat || seat->is_key || is_recovered(folder, seat))
			continue;
		const struct membership_removal removal = {
			.subject = m->subject,
			.author = m->author,
			.record = record,
			.time_ms = (uint64_t)MAX(m->wall_ms, (int64_t)1),
			.is_revocation = m->kind == MEMBER_REMOVE,
			.is_in_force = m->kind == MEMBER_REMOVE &&
				       roster_people_is_revoked(people, &m->subject, &last)};

		wr_raw(&list, &removal, sizeof(removal));
	}
	if (list.bad)
		return fail(ERR_NOMEM);
	folder->removals = take_sorted(&list, sizeof(*folder->removals), &folder->removals_count);
	return ERR_OK;
}

static void list_approvals(const struct roster *roster, struct wr *list)
{
	const struct member_record *m;
	struct hash record;

	for (uint32_t cursor = 0; (m = roster_departures_next_approval(roster, &cursor, &record));)
		wr_raw(list, &(struct membership_approval){record, m->author},
		       sizeof(struct membership_approval));
}

static void list_invitations(const struct people *people, struct wr *list)
{
	const struct people_invitation *i;

	for (uint32_t k = 0; (i = roster_people_invitation_at(people, k)); k++) {
		const struct membership_invitation open = {i->terms.role, i->terms.expires_ms,
							   i->terms.id, i->terms.key, false};

		if (i->bar == BAR_NONE)
			wr_raw(list, &open, sizeof(open));
	}
}

static void list_team_notes(const struct people *people, struct wr *list)
{
	struct people_team_note note;

	for (uint32_t cursor = 0; roster_people_next_team_note(people, &cursor, &note);)
		wr_raw(list, &note, sizeof(note));
}

enum err membership_read(struct membership *folder, const struct roster *roster,
			 const struct people *people)
{
	auto_wr approvals = {}, invitations = {}, notes = {};

	assert(!folder->seats && !folder->removals && !folder->approvals && !folder->invitations);
	if (read_seats(folder, roster, people) || read_removals(folder, roster, people))
		return fail(ERR_NOMEM);
	list_approvals(roster, &approvals);
	list_invitations(people, &invitations);
	list_team_notes(people, &notes);
	if (approvals.bad || invitations.bad || notes.bad)
		return fail(ERR_NOMEM);
	folder->approvals = take(&approvals, sizeof(*folder->approvals), &folder->approvals_count);
	folder->invitations =
		take(&invitations, sizeof(*folder->invitations), &folder->invitations_count);
	folder->team_notes = take(&notes, sizeof(*folder->team_notes), &folder->team_notes_count);
	return ERR_OK;
}

void membership_fini(struct membership *folder)
{
	free(folder->seats);
	free(folder->removals);
	free(folder->approvals);
	free(folder->invitations);
	free(folder->team_notes);
	*folder = (struct membership){.own_role = ROLE_NONE};
}

const struct membership_seat *membership_seat(const struct membership *folder,
					      const struct device_id *device)
{
	return find(device, folder->seats, folder->seats_count, sizeof(*folder->seats));
}

enum role membership_role(const struct membership *folder, const struct device_id *device)
{
	const struct membership_seat *seat = membership_seat(folder, device);

	return seat ? seat->role : ROLE_NONE;
}

const struct membership_removal *membership_next_removal(const struct membership *folder,
							 const struct device_id *subject,
							 const struct membership_removal *previous)
{
	const struct membership_removal *r;

	if (previous) {
		r = previous + 1;
		const bool is_at_end = r == folder->removals + folder->removals_count;

		return !is_at_end && device_equal(&r->subject, subject) ? r : NULL;
	}
	r = find(subject, folder->removals, folder->removals_count, sizeof(*r));
	while (r && r > folder->removals && device_equal(&r[-1].subject, subject))
		r--;
	return r;
}

bool membership_was_founded_with(const struct membership *folder, struct hash value)
{
	for (size_t k = 0; k < folder->team_notes_count; k++) {
		const struct people_team_note *note = &folder->team_notes[k];

		if (note->precedes_members && memcmp(note->folder.b, value.b, sizeof(value.b)) == 0)
			return true;
	}
	return false;
}

struct hash membership_guest_link(const struct folder_id *folder, const struct folder_id *original)
{
	const struct bytes parts[] = {bytes_text("peerfs guest folder"), BYTES_OF(folder->b),
				      BYTES_OF(original->b)};
	struct hash link;

	hash_blake_all(parts, ARRAY_LEN(parts), &link);
	return link;
}

bool membership_is_guest_folder(const struct membership *folder, const struct membership *original)
{
	return membership_was_founded_with(folder,
					   membership_guest_link(&folder->id, &original->id));
}

const struct people_team_note *membership_announcement(const struct membership *model,
						       const struct folder_id *folder,
						       const struct device_id *author)
{
	if (model->own_role == ROLE_NONE) /* Its roster is out of date. */
		return nullptr;
	for (size_t k = 0; k < model->team_notes_count; k++) {
		const struct people_team_note *note = &model->team_notes[k];

		if (note->stage == PEOPLE_STAGE_CREATED &&
		    memcmp(&note->folder, folder, sizeof(*folder)) == 0 &&
		    (!author || device_equal(&note->author, author)))
			return note;
	}
	return nullptr;
}
