// SPDX-License-Identifier: MIT
/* adopt_foreign.c - a directory that another sync program uses */
#include "cli/adopt/adopt_foreign.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/adopt/adopt_file.h"
#include "cli/adopt/adopt_rules.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "fuse/ignore/rules.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <glob.h>

static const struct {
	const char *pattern, *program;
} markers[] = {
	{"{.stignore,.stfolder}", "Syncthing"},
	{"{rules.dropboxignore,.dropbox,.dropbox.cache}", "Dropbox"},
	{"{.sync-exclude.lst,.sync_*.db,._sync_*.db,.{next,own}cloudsync.log}",
	 "Nextcloud or ownCloud"},
	{".sync/{IgnoreList,ID}", "Resilio Sync"},
	{"seafile-ignore.txt", "Seafile"},
	{".megaignore", "MEGA"},
};

void adopt_foreign_warn(const char *dir)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	const struct adopt_fd_path path = adopt_file_path(root); /* it has no wildcards */

	for (size_t i = 0; i < ARRAY_LEN(markers); i++) {
		auto_free char *pattern = adopt_walk_join(path.text, markers[i].pattern);
		glob_t found = {0};

		if (pattern && glob(pattern, GLOB_BRACE, NULL, &found) == 0)
			output_warn(
				"%s has %s from %s. Stop that program from syncing the directory. "
				"peerfs shares the files that it ignored, unless " RULES_SHARED
				" or " RULES_LOCAL " lists them.",
				dir, found.gl_pathv[0] + strlen(path.text) + 1, markers[i].program);
		globfree(&found);
	}
}

/* In .stignore, a path matches at any depth, and "#" starts no comment.  Syntax that has no
 * equivalent is copied, so that the folder reports it before any file is adopted. */
static void translate_line(struct bytes line, struct wr *to)
{
	if (!line.len || bytes_prefix(line, bytes_text("//")))
		return;
	const bool is_negated = line.len > 1 && line.at[0] == '!';
	const struct bytes pattern = text_after(line, is_negated);
	const bool is_verbatim = pattern.at[0] == '/' || bytes_prefix(pattern, bytes_text("(?")) ||
				 bytes_prefix(line, bytes_text("#include ")) ||
				 bytes_prefix(line, bytes_text("#escape"));

	wr_raw(to, "!", is_negated);
	if (!is_verbatim && (pattern.at[0] == '#' || memchr(pattern.at, '/', pattern.len - 1)))
		wr_bytes(to, bytes_text("**/"));
	wr_bytes(to, pattern);
	wr_u8(to, '\n');
}

/* In .stignore, the first matching line decides, so the order is reversed. */
static bool take_over(int root)
{
	auto_wr text = {0}, rules = {0};

	if (!adopt_rules_read(root, ".stignore", &text))
		return false;
	wr_bytes(&rules, bytes_text("# From .stignore\n"));
	for (size_t end = text.len; end > 0;) {
		size_t start = --end;

		while (start && text.at[start - 1] != '\n' && text.at[start - 1] != '\r')
			start--;
		translate_line(text_trim((struct bytes){text.at + start, end - start}), &rules);
		end = start;
	}
	wr_bytes(&rules, bytes_text("/.stfolder\n/.stignore\n/.stversions\n"));
	return adopt_rules_append(root, &rules);
}

enum exits adopt_foreign_offer_rules(const char *dir)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (!confirm_is_possible() || output_is_json() ||
	    faccessat(root, ".stignore", F_OK, 0) < 0 ||
	    !confirm_or(true, "Copy the rules of .stignore to " RULES_LOCAL
			      ", so that those files stay on this device?") ||
	    take_over(root))
		return EXIT_DONE;
	return client_fail(
		EXIT_FAILED,
		"cannot copy the rules of %s/.stignore, so nothing was adopted. Write them "
		"into " RULES_LOCAL " yourself, then run the command again.",
		dir);
}
