// SPDX-License-Identifier: MIT
/*
 * guest_copies.c - see guest_copies.h
 *
 * DATA/guest-copies has an empty file for each such folder, named by its id.  "retire" on the
 * inviting computer removes the record and retires this device, after the guest's work has crossed.
 * If this device was absent, it learns of the end from the original (R31 in src/person).
 * Any writer can remove the record, and a lost share has none, so that alone deletes nothing.
 */
#include "cli/members/join/guest_copies.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/mounts/offer_hook.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/stat.h>

static const char *directory(const struct paths *p)
{
	static char dir[PATHS_MAX + sizeof("/" OFFER_HOOK_GUEST_COPIES)];

	(void)snprintf(dir, sizeof(dir), "%s/" OFFER_HOOK_GUEST_COPIES, p->data);
	return dir;
}

void guest_copies_note(const struct paths *p, const json_t *folder)
{
	(void)mkdir(directory(p), 0700);
	auto_fd dir = open(directory(p), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Without the file, the folder only stays until the user leaves it. */
	[[maybe_unused]] auto_fd fd =
		openat(dir, field_text(folder, "id"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
}

static const json_t *find_folder(const json_t *status, const char *id)
{
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; i < json_array_size(folders); i++)
		if (field_is(json_array_get(folders, i), "id", id))
			return json_array_get(folders, i);
	return nullptr;
}

enum guest_copies guest_copies_review(const struct paths *p)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, directory(p));
	json_auto_t *status = nullptr;
	bool is_pending = false;

	while (dirlist_next(&list)) {
		if (!status)
			status = peek_status();
		const json_t *folder = find_folder(status, list.name);

		if (status && !folder && !field_number(status, "folders_unopened"))
			(void)unlinkat(list.fd, list.name, 0); /* The user has left it. */
		if (!field_flag(folder, "retired") && !field_flag(folder, "guest_drained"))
			continue;
		if (field_text(folder, "last_mount")[0]) /* The user may have worked there. */
			continue;
		if (json_object_get(folder, "guest_of")) {
			is_pending = true;
			continue;
		}
		if (!client_once(false, "leave",
				 json_pack("{s:s, s:b}", "name", field_text(folder, "name"),
					   "force", true),
				 nullptr))
			(void)unlinkat(list.fd, list.name, 0);
	}
	if (is_pending)
		return GUEST_COPIES_ENDING;
	return rmdir(directory(p)) == 0 || errno == ENOENT ? GUEST_COPIES_NONE : GUEST_COPIES_KEPT;
}
