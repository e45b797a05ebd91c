// SPDX-License-Identifier: MIT
/* personal_circle.c - who may read the sealed copies, and whose copies count (R17, R18) */
#include "person/personal_circle.h"
#include "person/colleagues.h"
#include "person/paper_mine.h"

/* ---- readers ---- */

/* Return true if a device is another computer of the user's, and can read the folder. */
static bool is_own_reader(const struct mine *m, const struct membership *folder,
			  const struct device_id *device, enum mine_whose least)
{
	const struct mine_computer *c = mine_find(&m->own, device);

	if (!c || m->is_shared || mine_whose(m, device) < least)
		return false;
	return c->role >= ROLE_READER && membership_role(folder, device) >= ROLE_READER;
}

static bool is_computer_unopposed(const struct mine *m, const struct membership_seat *seat)
{
	if (seat->is_key || seat->role < ROLE_READER)
		return false;
	if (mine_describe(m, &seat->device).standing != STANDING_MEMBER) /* It may be stolen. */
		return false;
	return mine_whose(m, &seat->device) != WHOSE_REFUSED;
}

static bool is_paper_unopposed(const struct mine *m, const struct paper *paper)
{
	if (!paper->exists)
		return false;
	if (paper_mine_is_handed_down(m, paper))
		return false;
	if (paper->is_received && m->is_shared) /* It is the paper of only one of the people. */
		return false;
	EACH_FACT (folder, &m->facts, folders) {
		const struct membership_seat *seat = membership_seat(folder, &paper->key);

		if (seat && seat->role == ROLE_NONE) /* Its words may have leaked. */
			return false;
	}
	return true;
}

/* Return true if the thief of another computer may have printed the paper. */
static bool is_paper_suspect(const struct mine *m, const struct paper *paper,
			     const struct membership *folder)
{
	if (paper_mine_is_source_revoked(m, paper))
		return true;
	if (!paper->is_only_reader)
		return false;
	/* Somebody who is no admin asks a colleague to revoke her stolen computer. */
	EACH_REMOVAL (r, folder, &paper->source)
		if (r->is_in_force)
			return true;
	return false;
}

bool personal_circle_awaits_words(const struct mine *m, const struct paper *paper,
				  const struct membership *folder)
{
	return is_paper_unopposed(m, paper) && is_paper_suspect(m, paper, folder);
}

/* Return the computer with which the paper is doubted, or zeros. */
static struct device_id printer_of(const struct paper *paper)
{
	return paper->is_only_reader ? paper->source : (struct device_id){};
}

static bool is_own_recovery_key(const struct mine *m, const struct membership *folder,
				const struct membership_seat *seat)
{
	if (!seat->is_key || seat->role == ROLE_NONE || m->is_shared)
		return false;
	return device_equal(&seat->admitted_by, &m->facts.self) ||
	       is_own_reader(m, folder, &seat->admitted_by, WHOSE_UNRETURNED);
}

static bool has_other_label(const struct mine *m, const struct membership *folder,
			    const struct membership_seat *seat)
{
	const struct membership_seat *self = membership_seat(folder, &m->facts.self);

	if (!self || !seat->label.person[0])
		return false;
	if (device_equal(&self->admitted_by, &seat->device)) /* It passes no label on to its own. */
		return false;
	return !people_record_is_same_person(seat->label.person, self->label.person);
}

static struct personal_peer describe_peer(const struct mine *m, const struct membership *folder,
					  const struct membership_seat *seat)
{
	const struct mine_computer *c = mine_find(&m->own, &seat->device);
	struct personal_peer peer = {.device = c->device,
				     .introducer = c->introducer,
				     .has_other_label = has_other_label(m, folder, seat)};

	if (c->answer && c->answer->origin != MINE_INHERITED && !c->is_only_served)
		peer.answer_ms = c->answer->stamp_ms;
	EACH_REMOVAL (r, folder, &c->device)
		peer.removals += r->time_ms <= c->stamp_ms;
	return peer;
}

/* A revocation casts doubt on all that the lost computer has vouched for, which is usually the
 * user's after all.  A thief's key has had the existing copies already, so dropping it from them
 * would protect nothing. */
static void find_unopposed(const struct mine *m, const struct paper *paper,
			   const struct membership *folder, struct personal_circle *ret)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (ret->unopposed_computers_count < MEMBERS_MAX && is_computer_unopposed(m, seat))
			ret->unopposed_computers[ret->unopposed_computers_count++] = seat->device;
		if (paper->exists || !seat->is_key || seat->role == ROLE_NONE)
			continue;
		if (ret->unopposed_papers_count == PERSONAL_PAPERS_MAX ||
		    mine_whose(m, &seat->admitted_by) == WHOSE_REFUSED)
			continue;
		ret->unopposed_printers[ret->unopposed_papers_count] = seat->admitted_by;
		ret->unopposed_papers[ret->unopposed_papers_count++] = seat->device;
	}
	if (!is_paper_unopposed(m, paper))
		return;
	ret->unopposed_printers[ret->unopposed_papers_count] = printer_of(paper);
	ret->unopposed_papers[ret->unopposed_papers_count++] = paper->key;
}

void personal_circle_decide(const struct mine *m, const struct paper *paper,
			    const struct membership *folder, struct personal_circle *ret)
{
	*ret = (struct personal_circle){.papers_are_folder_keys = !paper->exists};
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (is_own_reader(m, folder, &seat->device, WHOSE_SERVED))
			ret->accepted[ret->accepted_count++] = describe_peer(m, folder, seat);
		if (is_own_reader(m, folder, &seat->device, WHOSE_UNRETURNED))
			ret->computers[ret->computers_count++] = seat->device;
		/* A team passes its recovery key on, so that is only a substitute for a paper. */
		if (!paper->exists && ret->papers_count < PERSONAL_PAPERS_MAX &&
		    is_own_recovery_key(m, folder, seat)) {
			ret->printers[ret->papers_count] = seat->admitted_by;
			ret->papers[ret->papers_count++] = seat->device;
		}
	}
	if (is_paper_unopposed(m, paper) && !is_paper_suspect(m, paper, folder)) {
		ret->printers[ret->papers_count] = printer_of(paper);
		ret->papers[ret->papers_count++] = paper->key;
	}
	find_unopposed(m, paper, folder, ret);
}

/* ---- a computer that may have been handed down unnoticed ---- */

/* Each "leave" ends a sealing key and a log.  If the folder has heard of it, R4 applies instead. */
static bool is_new_key_doubted(const struct personal_peer *peer, uint32_t keys, uint32_t logs)
{
	if (keys > peer->removals + 1)
		return true;
	if (logs > peer->removals + 1) /* This computer has not seen the earlier key. */
		return true;
	return peer->has_other_label;
}

struct personal_pin personal_circle_pin(const struct personal_peer *peer,
					const struct personal_pin *old,
					const struct device_id *sealing_key, uint32_t logs)
{
	if (old && device_equal(&old->sealing_key, sealing_key)) {
		struct personal_pin pin = *old;

		if (peer->answer_ms > old->answer_ms) /* The user has said yes since. */
			pin.is_doubted = false;
		return pin;
	}
	const uint32_t keys = old ? MIN(old->keys, UINT32_MAX - 1) + 1 : 1;

	return (struct personal_pin){peer->device, *sealing_key, keys, peer->answer_ms,
				     is_new_key_doubted(peer, keys, logs)};
}

static const struct personal_peer *find_peer(const struct personal_circle *circle,
					     const struct device_id *device)
{
	for (size_t k = 0; k < circle->accepted_count; k++)
		if (device_equal(&circle->accepted[k].device, device))
			return &circle->accepted[k];
	return nullptr;
}

bool personal_circle_doubts(const struct personal_circle *circle, const struct device_id *device)
{
	const struct personal_peer *peer = find_peer(circle, device);

	for (size_t steps = 0; peer && steps < circle->accepted_count; steps++) {
		if (peer->is_doubted)
			return true;
		peer = find_peer(circle, &peer->introducer);
	}
	return false;
}

/* ---- writers ---- */

enum personal_standing personal_circle_judge(const struct mine *m, const struct membership *folder,
					     const struct device_id *writer, bool has_present_key,
					     bool is_doubted)
{
	const struct membership_seat *seat = membership_seat(folder, writer);
	const struct mine_answer *answer = mine_find_answer(m, writer);

	if (device_equal(writer, &m->facts.self))
		return has_present_key ? PERSONAL_HERE : PERSONAL_FORMER;
	if (!seat || seat->is_key)
		return PERSONAL_STRANGER;
	if (is_doubted)
		return PERSONAL_COLLEAGUE;
	if (is_own_reader(m, folder, writer, WHOSE_UNRETURNED))
		return has_present_key ? PERSONAL_OWN : PERSONAL_FORMER;
	/* It was handed down, and its next user has the key that signed the old copies. */
	if (seat->role != ROLE_NONE && mine_has_parted(m, writer))
		return PERSONAL_COLLEAGUE;
	if (answer && answer->role == ROLE_NONE)
		return PERSONAL_STRANGER;
	if (colleagues_include(m, writer))
		return PERSONAL_COLLEAGUE;
	return PERSONAL_FORMER;
}

bool personal_circle_passes_on(const struct mine *m, const struct paper *paper,
			       const struct membership *folder, const struct device_id *writer)
{
	const enum personal_standing standing =
		personal_circle_judge(m, folder, writer, true, false);

	if (m->is_shared || standing == PERSONAL_STRANGER) /* They may be another person's. */
		return false;
	if (membership_role(folder, writer) == ROLE_NONE) /* It cannot seal them again. */
		return true;
	if (standing == PERSONAL_COLLEAGUE)
		return false;
	/* The writer may be lost.  If not, it may have a reason to distrust a received paper. */
	return paper->exists && !paper->is_received;
}

bool personal_circle_blames(const struct mine *m, const struct membership *folder,
			    const struct device_id *device, bool is_doubted)
{
	if (membership_role(folder, device) < ROLE_WRITER) /* It cannot do that again. */
		return false;
	if (is_doubted)
		return true;
	return !mine_includes(m, device); /* Her own computers remove copies in a purge. */
}

/* ---- missing answers ---- */

struct personal_gap personal_circle_find_gap(const struct mine *m, const struct membership *folder,
					     const struct membership_seat *seat, bool accepts_self,
					     bool is_doubted)
{
	const struct device_id *self = &m->facts.self, *device = &seat->device;
	const struct mine_computer *own = mine_find(&m->own, device);

	if (seat->is_key || device_equal(device, self) || m->is_shared)
		return (struct personal_gap){};
	if (seat->role < ROLE_WRITER || folder->own_role < ROLE_WRITER) /* It publishes no key. */
		return (struct personal_gap){};
	if (own && own->is_only_served)
		return (struct personal_gap){PERSONAL_GAP_HERE, *self, own->root->device};
	if (is_doubted)
		return (struct personal_gap){PERSONAL_GAP_HERE, *self, *device};
	if (own && !accepts_self && mine_is_reported(m, device, self))
		return (struct personal_gap){PERSONAL_GAP_DESPITE_YES, *device, *self};
	if (own && !accepts_self)
		return (struct personal_gap){PERSONAL_GAP_THERE, *device, *self};
	if (mine_whose(m, device) != WHOSE_UNKNOWN) /* A no or a revocation is an answer too. */
		return (struct personal_gap){};
	if (accepts_self)
		return (struct personal_gap){PERSONAL_GAP_HERE, *self, *device};
	if (colleagues_include(m, device) || mine_has_parted(m, device))
		return (struct personal_gap){};
	return (struct personal_gap){PERSONAL_GAP_BOTH, *self, *device};
}
