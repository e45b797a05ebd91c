// SPDX-License-Identifier: MIT
/* guest_folder.c - see guest_folder.h */
#include "cli/members/share/guest_folder.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/adopt/adopt_space.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/client/peek.h"
#include "cli/client/settings.h"
#include "cli/companions/supervisor.h"
#include "cli/members/folder_place.h"
#include "cli/members/leave/leaving.h"
#include "cli/members/offering.h"
#include "cli/members/plan/paper_plan.h"
#include "cli/members/share/guest_notice.h"
#include "cli/members/share/guest_terms.h"
#include "cli/members/store_place.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/file.h>

#define SUFFIX "-shared"

static struct paths paths; /* too large for the stack */
static json_t *own_markers; /* the id of each share that this command has created -> descriptor */

/* ---- the marker (I3) ---- */

static const char *marker_path(const char *id)
{
	static char path[PATHS_MAX + 128];

	(void)snprintf(path, sizeof(path), "%s/inviting-%.64s", paths.data, id);
	return path;
}

static void mark(const char *id)
{
	const int fd = open(marker_path(id), O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0) /* The share then only stays until the user retires it. */
		return;
	(void)flock(fd, LOCK_EX);
	if (!own_markers)
		own_markers = json_object();
	field_set_signed(own_markers, id, fd);
}

/* Return a descriptor that locks the marker of a share, or -1 if it has none. */
static int take_marker(const char *id)
{
	const json_t *own = json_object_get(own_markers, id);
	const int fd =
		own ? (int)json_integer_value(own) : open(marker_path(id), O_RDWR | O_CLOEXEC);

	(void)json_object_del(own_markers, id);
	if (fd < 0 || (flock(fd, LOCK_EX) == 0 && access(marker_path(id), F_OK) == 0))
		return fd;
	(void)close(fd);
	return -1;
}

/* ---- removing ---- */

static bool has_left(const json_t *member)
{
	json_auto_t *peers = peek_daemon("peers", nullptr);
	const json_t *members = json_object_get(peers, "peers");

	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *now = json_array_get(members, i);

		if (field_is(now, "folder", field_text(member, "folder")) &&
		    field_is(now, "device", field_text(member, "device")))
			return field_is(now, "role", "none");
	}
	return members != nullptr;
}

/* A member that has heard of the share's end may leave by itself at any moment. */
static bool dismiss(const json_t *member)
{
	json_auto_t *answer = peek_daemon(
		"retire", json_pack("{s:o, s:s, s:b}", "device",
				    json_sprintf("id/%s", field_text(member, "device")), "folder",
				    field_text(member, "folder"), "force", true));

	return answer || has_left(member);
}

/* Retire the user's computers and the helpers, so that they learn that the folder has ended. */
static void dismiss_members(const char *name)
{
	json_auto_t *peers = peek_daemon("peers", nullptr);
	const json_t *members = json_object_get(peers, "peers");

	json_decref(peek_daemon("uninvite", json_pack("{s:s}", "name", name)));
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (!field_is(member, "folder", name) || field_is(member, "role", "none"))
			continue;
		if (field_flag(member, "self") || field_flag(member, "sheet"))
			continue;
		/* It then leaves by itself, or its status says how. */
		if (dismiss(member) && wording_is_reachable(member))
			continue;
		output_warn(
			"if %s still lists the folder \"%s\", run there: peerfs leave %s --force",
			wording_member(member), name, output_quote(name));
	}
}

static enum exits delete_folder(const char *name)
{
	json_auto_t *folder = peek_folder(name);

	dismiss_members(name);
	if (field_text(folder, "last_mount")[0])
		return leaving_leave(name, false, true, nullptr);
	return client_once(false, "leave", json_pack("{s:s, s:b}", "name", name, "force", true),
			   nullptr);
}

enum exits guest_folder_remove(const json_t *share, bool is_drained)
{
	auto_lock lock = guest_terms_lock("terms");
	enum exits x = client_paths(&paths);

	assert(field_flag(share, "mine"));
	if (!x) /* If the rest is interrupted, an ordinary folder remains. */
		x = guest_terms_set(share,
				    json_pack("{s:b, s:b}", "remove", true, "drained", is_drained));
	if (x)
		return x;
	exchange_client_remove(field_text(share, "id"));
	supervisor_wake(&paths);
	guest_notice_update(share);
	return delete_folder(field_text(share, "guest_folder"));
}

/* Return true unless it is certain that no guest has joined, or can join. */
static bool may_have_guest(const json_t *share)
{
	json_auto_t *computers = guest_terms_computers(share, true);
	json_auto_t *own = offering_own_computers();
	json_auto_t *answer = peek_daemon(
		"invitations", json_pack("{s:s}", "name", field_text(share, "guest_folder")));
	const json_t *invitations = json_object_get(answer, "invitations");

	for (size_t i = 0; i < json_array_size(invitations); i++) {
		const json_t *invitation = json_array_get(invitations, i);

		if (!field_is(invitation, "role", "helper") &&
		    !offering_lists(own, field_text(invitation, "only_for")))
			return true;
	}
	if (!invitations || json_array_size(computers))
		return true;
	/* The guest may have used the invitation between the two questions. */
	json_auto_t *later = guest_terms_computers(share, true);

	return json_array_size(later) > 0;
}

bool guest_folder_conclude(const json_t *share)
{
	const char *id = field_text(share, "id");
	auto_fd marker = client_paths(&paths) ? -1 : take_marker(id);

	if (marker < 0)
		return true;
	json_auto_t *now = guest_terms_find(id);

	if (!now) /* Without a daemon, the marker stays for the next one. */
		return false;
	const bool stays = !json_object_get(now, "guest_folder") || may_have_guest(now) ||
			   guest_folder_remove(now, false);

	(void)unlink(marker_path(id));
	return stays;
}

/* ---- creating ---- */

static bool is_free(void *unused, const char *name)
{
	struct located existing;

	(void)unused;
	return !locate_by_name(name, &existing);
}

/* The suffix keeps "invite acme" from meaning the first guest's folder. */
static enum exits choose_name(const struct guest_invitation *invitation,
			      char ret[CONF_FOLDER_NAME_MAX + 1])
{
	const char *slash = strrchr(invitation->path, '/');
	const bool is_whole = !slash || field_is(invitation->original, "mount", invitation->path);
	const char *last = is_whole ? field_text(invitation->original, "name") : slash + 1;
	char stem[CONF_FOLDER_NAME_MAX + 1], name[sizeof(stem)];

	if (conf_folder_name_ok(last))
		(void)snprintf(stem, sizeof(stem), "%.*s", CONF_FOLDER_NAME_MAX, last);
	else if (!setup_correct_name(last, stem))
		(void)snprintf(stem, sizeof(stem), "folder");
	size_t len = MIN(strlen(stem), sizeof(name) - sizeof(SUFFIX));

	while ((stem[len] & 0xc0) == 0x80) /* Do not cut a character of UTF-8. */
		len--;
	(void)snprintf(name, sizeof(name), "%.*s" SUFFIX, (int)len, stem);
	if (folder_place_find_name(name, is_free, nullptr, ret))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "nobody was invited: too many folders are called \"%s\"",
			   name);
}

/* Return the place for the new store on the disk of the original's, to be freed.  Returns NULL if
 * the default place is on that disk, or if there is no such place. */
static char *find_store_place(const struct guest_invitation *invitation, const char *name)
{
	const char *store = field_text(invitation->original, "store"), *slash = strrchr(store, '/');
	char parent[PATHS_MAX], *place = nullptr;

	if (!slash || disk_shares_space(store, paths.data))
		return nullptr;
	(void)snprintf(parent, sizeof(parent), "%.*s", (int)(slash - store), store);
	if (!disk_shares_space(store, parent) || access(parent, W_OK | X_OK) < 0)
		return nullptr;
	return asprintf(&place, "%s/.peerfs-%s", parent, name) < 0 ? nullptr : place;
}

enum exits guest_folder_check_space(const struct guest_invitation *invitation)
{
	const enum exits x = client_paths(&paths);
	struct disk disk;

	if (x)
		return x;
	auto_free char *place = find_store_place(invitation, "");

	disk_find(place ? place : paths.data, &disk);
	const uint64_t needed =
		invitation->bytes + adopt_space_reserve(disk.total_bytes, invitation->bytes);

	if (!disk.total_bytes || needed <= disk.free_bytes)
		return EXIT_DONE;
	return client_fail(EXIT_NO_SPACE,
			   "nobody was invited: a guest's copy of %s needs %s, and the disk has %s "
			   "free. Free some space, invite from a computer with a larger disk, or "
			   "share the whole folder and its history with --with-history.",
			   invitation->path, format_bytes(needed).text,
			   format_bytes(disk.free_bytes).text);
}

static enum exits create_empty(const struct guest_invitation *invitation, const char *name)
{
	static struct store_place store; /* too large for the stack */
	auto_free char *place = find_store_place(invitation, name);
	json_auto_t *answer = nullptr;
	enum exits x = place ? store_place_choose(&store, name, nullptr, place) : EXIT_DONE;

	if (!x)
		x = client_once(true, "create", json_pack("{s:s}", "name", name), &answer);
	if (x && place)
		store_place_undo(&store);
	if (x)
		return x;
	settings_new_folder(&paths, name, answer);
	(void)mount_state_save(&paths, name, &(struct mount_state){.origin = MOUNT_UNWANTED});
	return EXIT_DONE;
}

/* Keep the folder here, and record its share.  *ret is the share. */
static enum exits record(const struct guest_invitation *invitation, const char *name, json_t **ret)
{
	const struct guest_terms *terms = &invitation->terms;
	json_auto_t *folder = peek_folder(name);
	enum exits x = setup_apply_choice(
		&(struct setup){.choice = SETUP_KEEP, .folder = name, .dir = name, .is_new = true});

	if (x)
		return x;
	mark(field_text(folder, "id"));
	json_t *request =
		json_pack("{s:s, s:s*, s:s, s:I}", "guest_folder", name, "guest", terms->person,
			  "role", terms->role, "until_ms", (json_int_t)terms->until_ms);

	x = client_once(false, "guest_add", client_path(request, "path", invitation->path),
			nullptr);
	if (x) {
		(void)unlink(marker_path(field_text(folder, "id")));
		return x;
	}
	*ret = guest_terms_find(field_text(folder, "id"));
	return *ret ? EXIT_DONE : client_not_running(&paths);
}

/* Run the first round (I2), and add its result to the share. */
static enum exits fill(json_t *share)
{
	json_t *exchange = nullptr;
	enum exits x = exchange_client_begin(share);

	if (x)
		return x;
	supervisor_wake(&paths);
	x = exchange_client_await(field_text(share, "id"), &exchange);
	if (x)
		return x;
	field_set(share, "exchange", exchange);
	json_auto_t *pause = show_guests_explain_pause(share);
	json_auto_t *stuck = show_guests_name_paths(exchange, "stuck");

	if (pause)
		return client_fail(EXIT_FAILED, "cannot fill the guest's folder. %s",
				   json_string_value(pause));
	if (field_number(exchange, "stuck_count"))
		return client_fail(EXIT_NOT_HERE,
				   "cannot copy these paths for the guest: %s. To see the cause, "
				   "run: peerfs why PATH",
				   stuck ? json_string_value(stuck) : "");
	return EXIT_DONE;
}

static bool has_owner_key(const char *name)
{
	json_auto_t *folder = peek_folder(name);

	return json_object_get(folder, "owner_key") != nullptr;
}

/* Give the folder the original's owner key, or else the user's paper. */
static void add_owner_key(const char *name, const char *original)
{
	struct paper_plan plan = {};

	json_decref(peek_daemon("guest_owner", json_pack("{s:s}", "name", name)));
	if (has_owner_key(name) || paper_plan_propose(&plan, &(struct invite_join){}, true, false))
		return;
	(void)paper_plan_apply(&plan, name); /* It says how to add the paper later. */
	if (!plan.is_used && has_owner_key(original))
		output_warn("no recovery paper covers the guest's folder yet, because a former "
			    "member may have the owner key of \"%s\". It gets that key once you "
			    "have approved or replaced it. To see how, run: peerfs status %s",
			    original, output_quote(original));
}

/* Name a keeper of the original that gets no offer, but may be the user's. */
static void advise_keeper(const json_t *share, const json_t *computer)
{
	const char *name = field_text(computer, "name");

	output_warn("%s does not keep the guest's folder, because it is not known as your own "
		    "computer. If it is yours, run: peerfs own %s yes && peerfs invite %s --to %s",
		    name, output_quote(name), output_quote(field_text(share, "guest_folder")),
		    output_quote(name));
}

/* Offer the folder to the original's helpers, and to those of its keepers that are the user's. */
static void offer_to_keepers(const json_t *share)
{
	json_auto_t *peers = peek_daemon("peers", nullptr), *computers = json_array();
	const json_t *members = json_object_get(peers, "peers");

	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);
		const bool is_helper = field_is(member, "role", "helper");

		if (!field_is(member, "folder", field_text(share, "folder")))
			continue;
		if (field_flag(member, "self") || (!is_helper && !field_flag(member, "keeper")))
			continue;
		/* The daemon refuses a device that is revoked in another folder. */
		json_auto_t *computer = peek_daemon(
			"computer", json_pack("{s:s}", "device", field_text(member, "device")));

		if (!computer)
			continue;
		/* A keeper must be able to revoke this computer there. */
		field_set_text(computer, "role", is_helper ? "helper" : "admin");
		if (offering_is_trusted(computer))
			(void)json_array_append(computers, computer);
		else if (!field_flag(computer, "colleague"))
			advise_keeper(share, computer);
	}
	if (json_array_size(computers)) /* The guest can work without them. */
		(void)offering_send(field_text(share, "guest_folder"), computers);
}

enum exits guest_folder_create(const struct guest_invitation *invitation, json_t **ret)
{
	char name[CONF_FOLDER_NAME_MAX + 1];
	json_auto_t *share = nullptr;
	enum exits x = client_paths(&paths);

	if (!x)
		x = choose_name(invitation, name);
	if (!x)
		x = create_empty(invitation, name); /* I1 */
	if (x)
		return x;
	x = record(invitation, name, &share);
	if (x) {
		(void)delete_folder(name);
		return x;
	}
	x = fill(share);
	if (x) {
		(void)guest_folder_conclude(share);
		return x;
	}
	add_owner_key(name, field_text(share, "folder"));
	offer_to_keepers(share);
	*ret = json_incref(share);
	return EXIT_DONE;
}
