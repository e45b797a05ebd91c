// SPDX-License-Identifier: MIT
/* personal_gaps.c - see personal_gaps.h; person/personal_circle.c decides */
#include "daemon/rpc/contents/personal_gaps.h"
#include "base/cleanup.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/hostpersonal.h"
#include "folder/jobs/sealed_attrs.h"

struct finding {
	struct personal_gap gap;
	bool has_copies; /* The member has sealed some. */
	bool is_inviter; /* It introduces the user's other computers, so one answer is enough. */
};

static enum err stop_at_copy(void *has_copies, const char *, struct bytes)
{
	*(bool *)has_copies = true;
	return ERR_CANCELED;
}

struct signers {
	const struct membership *folder;
	bool *has_signed; /* for each seat */
};

static enum err note_signer(void *signers, const char *, struct bytes value)
{
	const struct signers *s = signers;
	struct personal_copy copy;
	const struct membership_seat *seat = personal_copy_peek(value, &copy)
						     ? membership_seat(s->folder, &copy.writer)
						     : nullptr;

	if (seat)
		s->has_signed[seat - s->folder->seats] = true;
	return ERR_OK;
}

/* Return true if a member's key record names a device. */
static bool accepts(struct folder *f, const struct device_id *member,
		    const struct device_id *device)
{
	struct personal_key record;
	auto_wr value = {};

	if (!sealed_attrs_get_key(f->host, member, &value, &record))
		return false;
	for (size_t at = 0; at < record.computers.len; at += sizeof(*device))
		if (memcmp(record.computers.at + at, device->b, sizeof(*device)) == 0)
			return true;
	return false;
}

static int rank(const struct finding *f)
{
	if (f->gap.reason == PERSONAL_GAP_NONE)
		return 0;
	if (f->gap.reason == PERSONAL_GAP_BOTH) /* Nothing says that the member is the user's. */
		return f->has_copies ? 1 + f->is_inviter : 0;
	return 2 * (f->has_copies * PERSONAL_GAP_REASONS + (int)f->gap.reason) + f->is_inviter;
}

static struct finding find_likeliest(struct folder *f, const struct mine *m,
				     const struct membership *folder)
{
	auto_free bool *has_signed = calloc(folder->seats_count + 1, sizeof(*has_signed));
	const struct membership_seat *self = membership_seat(folder, &m->facts.self);
	struct finding best = {};

	if (!has_signed || !self)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		return best;
	(void)!sealed_attrs_each_copy(f->host, PERSONAL_COPY_PREFIX, note_signer,
				      &(struct signers){folder, has_signed});
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];
		const bool is_doubted = mine_find(&m->own, &seat->device) &&
					hostpersonal_doubts(f->host, &seat->device);
		const struct finding found = {
			personal_circle_find_gap(m, folder, seat,
						 accepts(f, &seat->device, &m->facts.self),
						 is_doubted),
			has_signed[k], device_equal(&self->admitted_by, &seat->device)};

		if (rank(&found) > rank(&best))
			best = found;
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	return best;
}

static void put_computer(struct folder *f, json_t *o, const char *name_key, const char *id_key,
			 const struct device_id *device)
{
	char name[MEMBER_NAME_MAX + 1], id[2 * sizeof(device->b) + 1];

	host_lock(f->host);
	node_display_name(host_node(f->host), device, name);
	host_unlock(f->host);
	ids_hex(BYTES_OF(device->b), id);
	tell_put(o, name_key, name);
	field_set_text(o, id_key, id);
}

static void add_gap(struct folder *f, const struct person_view *view, json_t *to)
{
	static const char *const reasons[PERSONAL_GAP_REASONS] = {[PERSONAL_GAP_BOTH] = "both",
								  [PERSONAL_GAP_DESPITE_YES] =
									  "there",
								  [PERSONAL_GAP_THERE] = "there",
								  [PERSONAL_GAP_HERE] = "here"};
	const struct membership *folder = person_view_folder(view, f->name);
	bool has_copies = false;

	if (!folder || folder->own_role < ROLE_WRITER)
		return;
	(void)!sealed_attrs_each_copy(f->host, PERSONAL_COPY_PREFIX, stop_at_copy, &has_copies);
	if (!has_copies)
		return;
	const struct finding found = find_likeliest(f, view->mine, folder);

	if (found.gap.reason == PERSONAL_GAP_NONE)
		return;
	json_t *o = json_pack("{s:s, s:b}", "reason", reasons[found.gap.reason], "has_copies",
			      found.has_copies);

	field_set_flag(o, "may_be_shared", found.gap.reason == PERSONAL_GAP_DESPITE_YES);
	put_computer(f, o, "on", "on_device", &found.gap.on);
	put_computer(f, o, "about", "about_device", &found.gap.about);
	field_set(to, "personal_missing_answer", o);
}

/* Name a paper that needs its words here, if this computer has personal files. */
static void add_unconfirmed_paper(struct folder *f, const struct person_view *view, json_t *to)
{
	const struct membership *folder = person_view_folder(view, f->name);
	char name[MEMBER_NAME_MAX + 1];
	bool has_copies = false;
	struct sign_pair own;

	if (!folder || folder->own_role < ROLE_WRITER)
		return;
	if (!personal_circle_awaits_words(view->mine, &view->paper, folder))
		return;
	if (!hostpersonal_get_own_key(f->host, false, &own))
		return;
	const struct personal_name prefix = personal_copy_prefix(&own.pub);

	explicit_bzero(&own, sizeof(own));
	(void)!sealed_attrs_each_copy(f->host, prefix.text, stop_at_copy, &has_copies);
	if (!has_copies)
		return;
	member_sheet_name(&view->paper.key, name);
	field_set_text(to, "personal_unconfirmed_paper", name);
}

void personal_gaps_add_status(struct daemon *d, const struct person_view *view,
			      const json_t *folders)
{
	for (size_t i = 0; view && i < json_array_size(folders); i++) {
		json_t *folder = json_array_get(folders, i);
		struct folder *f = loop_get(d->loop, field_text(folder, "name"));

		if (!f)
			continue;
		add_gap(f, view, folder);
		add_unconfirmed_paper(f, view, folder);
		loop_put(d->loop, f);
	}
}

static enum exits on_personal_missing_answer(struct asked *a)
{
	auto_view view = person_view_take(a->d);

	a->result = json_object();
	if (view)
		add_gap(a->folder, view, a->result);
	return EXIT_DONE;
}

const struct method personal_gaps_methods[] = {
	{"personal_missing_answer", BY_PATH | AT_ONCE, on_personal_missing_answer, KEEPS_DATA},
	{},
};
