// SPDX-License-Identifier: MIT
/* whole_folder.c - keep a path inside a folder from silently meaning the whole folder */
#include "cli/client/whole_folder.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"

static bool is_part(const struct call *call, int index, struct located *ret)
{
	return index < call->count && locate_is_inside(call->typed[index], ret);
}

bool whole_folder_warn(const struct call *call, int index)
{
	struct located folder;

	if (!is_part(call, index, &folder))
		return false;
	output_warn("%s applies to the whole folder \"%s\" (%s), not only to %s",
		    call->command->name, folder.name, folder.dir, call->typed[index]);
	return true;
}

enum exits whole_folder_confirm(const struct call *call, int index)
{
	if (!whole_folder_warn(call, index) || !confirm_is_typed())
		return EXIT_DONE;
	if (confirm("Continue with the whole folder?"))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cancelled; nothing was changed. A directory needs a folder "
			   "of its own to have other members.");
}

enum exits whole_folder_refuse(const struct call *call, int index)
{
	struct located folder;

	if (!is_part(call, index, &folder))
		return EXIT_DONE;
	return client_fail(EXIT_USAGE,
			   "nothing was erased: %s applies to the whole folder, not only to %s. If "
			   "you mean that, give its name, \"%s\". To erase only this path's "
			   "history, on every computer, run: peerfs purge %s",
			   call->command->name, call->typed[index], folder.name,
			   output_quote(call->typed[index]));
}
