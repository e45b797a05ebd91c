// SPDX-License-Identifier: MIT
/* guest_terms.c - see guest_terms.h */
#include "cli/members/share/guest_terms.h"
#include "cli/client/client.h"
#include "cli/client/mount_state.h"
#include "cli/client/peek.h"
#include "cli/members/offering.h"
#include "cli/members/share/guest_notice.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/file.h>

bool guest_terms_is_exchanged_here(const json_t *share)
{
	return json_object_get(share, "exchange") && json_object_get(share, "guest_folder") &&
	       !field_is(share, "state", "lost");
}

json_t *guest_terms_find(const char *id)
{
	json_auto_t *shares = show_guests_list(nullptr);

	for (size_t i = 0; i < json_array_size(shares); i++)
		if (field_is(json_array_get(shares, i), "id", id))
			return json_incref(json_array_get(shares, i));
	return nullptr;
}

static const json_t *find_member(const json_t *members, const char *folder, const char *device)
{
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (field_is(member, "folder", folder) && field_is(member, "device", device))
			return member;
	}
	return nullptr;
}

bool guest_terms_has_inviter(const json_t *share, const json_t *peers)
{
	const json_t *inviter =
		find_member(json_object_get(peers, "peers"), field_text(share, "folder"),
			    field_text(share, "computer_id"));

	return inviter && !field_is(inviter, "role", "none");
}

json_t *guest_terms_computers(const json_t *share, bool with_former)
{
	json_auto_t *peers = peek_daemon("peers", nullptr), *own = offering_own_computers();
	const json_t *members = json_object_get(peers, "peers");
	json_t *computers = json_array();

	for (size_t i = 0; i < json_array_size(members); i++) {
		json_t *member = json_array_get(members, i);
		const char *device = field_text(member, "device");

		if (!field_is(member, "folder", field_text(share, "guest_folder")))
			continue;
		if (field_flag(member, "self") || field_flag(member, "sheet"))
			continue;
		if (field_is(member, "role", "helper") || offering_lists(own, device))
			continue;
		if (field_is(member, "role", "none") && !with_former)
			continue;
		/* A guest can become a member of the original.  Only the inviting computer can tell
		 * him from its user's computers, which stop being that when they revoke it. */
		if (find_member(members, field_text(share, "folder"), device) &&
		    (!field_flag(share, "mine") || field_is(member, "role", "admin")))
			continue;
		(void)json_array_append(computers, member);
	}
	return computers;
}

enum exits guest_terms_call(const char *method, const json_t *computer, json_t *take_parameters)
{
	field_set(take_parameters, "device", json_sprintf("id/%s", field_text(computer, "device")));
	field_set_text(take_parameters, "folder", field_text(computer, "folder"));
	return client_once(false, method, take_parameters, nullptr);
}

enum exits guest_terms_set(const json_t *share, json_t *take_change)
{
	field_set_text(take_change, "name", field_text(share, "folder"));
	field_set_text(take_change, "id", field_text(share, "id"));
	return client_once(false, "guest_set", take_change, nullptr);
}

static enum exits learn_name(const json_t *share, const json_t *computer)
{
	const char *person = wording_person(computer);

	if (field_flag(share, "named") || !computer)
		return EXIT_DONE;
	return guest_terms_set(share, json_pack("{s:s}", "guest",
						person[0] ? person : field_text(computer, "name")));
}

enum exits guest_terms_apply(const char *id)
{
	auto_lock lock = guest_terms_lock("terms");
	json_auto_t *share = guest_terms_find(id);

	if (!guest_terms_is_exchanged_here(share))
		return EXIT_DONE;
	json_auto_t *computers = guest_terms_computers(share, false);
	const enum exits applied =
		client_once(false, "guest_apply",
			    json_pack("{s:s}", "name", field_text(share, "guest_folder")), nullptr);
	const enum exits named = learn_name(share, json_array_get(computers, 0));

	guest_notice_update(share);
	return applied ? applied : named;
}

int guest_terms_lock(const char *name)
{
	static struct paths paths; /* too large for the stack */
	char path[PATHS_MAX + 128];

	if (client_paths(&paths))
		return -1;
	(void)snprintf(path, sizeof(path), "%s/guests-%.64s.lock", paths.data, name);
	const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	while (fd >= 0 && flock(fd, LOCK_EX) < 0 && errno == EINTR)
		continue;
	return fd;
}
