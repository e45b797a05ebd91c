// SPDX-License-Identifier: MIT
/* guest_release.c - see guest_release.h */
#include "cli/members/share/guest_release.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/peek.h"
#include "cli/members/share/guest_terms.h"
#include "cli/status/show_guests.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "exchange/exchange_survey.h"
#include "os/field.h"
#include <strings.h>

static constexpr uint64_t PRINTED_MAX = 100;

struct release {
	const json_t *share;
	const char *path;
	char inside[PATHS_ENTRY_MAX]; /* the same, from the shared directory */
	enum exchange_privacy why; /* of the path itself, after the release */
	uint64_t files, bytes;
};

static bool is_candidate(const json_t *share, const char *guest)
{
	if (!field_text(share, "inside")[0])
		return false;
	if (field_flag(share, "revoked") || field_is(share, "state", "lost"))
		return false;
	return !guest || strcasecmp(field_text(share, "guest"), guest) == 0 ||
	       field_is(share, "shared_as", guest);
}

static enum exits choose_share(struct release *r, const json_t *shares, const char *guest)
{
	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);

		if (!is_candidate(share, guest))
			continue;
		if (r->share)
			return client_fail(EXIT_USAGE,
					   "cannot release %s: it has several guests. Name one, or "
					   "the guest's folder, as in: --for %s",
					   r->path, output_quote(field_text(share, "shared_as")));
		r->share = share;
	}
	if (!client_read_path(r->share, "inside", r->inside, sizeof(r->inside)))
		return client_fail(EXIT_NO_SUCH,
				   "cannot release %s: it is not inside a directory that is shared "
				   "with %s. To see the guests, run: peerfs status",
				   r->path, guest ? guest : "a guest");
	return EXIT_DONE;
}

static enum exits refuse_private(const struct release *r)
{
	return client_fail(
		EXIT_REFUSED,
		"cannot release %s: repositories, .env files, the files of peerfs, special "
		"files and links out of the directory never cross",
		r->path);
}

static enum exits check(const struct release *r)
{
	json_auto_t *folder = peek_folder(field_text(r->share, "folder"));
	json_auto_t *probe = peek_daemon("edit_probe", client_path(json_object(), "path", r->path));

	if (!field_is(folder, "role", "admin"))
		return client_fail(EXIT_REFUSED,
				   "cannot release %s: only an admin may do that. To see who is "
				   "one, run: peerfs devices",
				   r->path);
	if (exchange_private_never_crosses(bytes_text(r->inside)))
		return refuse_private(r);
	if (field_flag(probe, "ignored"))
		return client_fail(EXIT_REFUSED,
				   "cannot release %s: peerfs ignores it, so it is not in the "
				   "folder. To see the rule, run: peerfs why %s",
				   r->path, output_quote(r->path));
	return EXIT_DONE;
}

static void on_visit(void *release, const char *path, const struct exchange_entry *entry,
		     enum exchange_privacy why)
{
	struct release *r = release;

	if (strcmp(path, r->inside) == 0)
		r->why = why;
	if (!paths_is_within(path, r->inside) || entry->type == EXCHANGE_DIR)
		return;
	if (why != EXCHANGE_PUBLIC && why != EXCHANGE_UNDECIDED)
		return;
	if (!r->files)
		output_say("The guest %s gets these files of %s:", field_text(r->share, "guest"),
			   field_text(r->share, "place"));
	if (r->files++ < PRINTED_MAX)
		output_say("  %s (%s)", path, format_bytes(entry->size).text);
	r->bytes += entry->size;
}

static enum exits list_files(struct release *r)
{
	static char directory[PATHS_ENTRY_MAX]; /* too large for the stack */
	const struct exchange_survey survey = {.folder = field_text(r->share, "folder"),
					       .folder_id = field_text(r->share, "folder_id"),
					       .arg = r,
					       .visit = on_visit,
					       .directory = directory,
					       .released = r->inside};

	if (!client_read_path(r->share, "path", directory, sizeof(directory)) ||
	    !exchange_survey_run(&survey))
		return client_fail(EXIT_FAILED,
				   "cannot release %s: the shared directory cannot be listed. To "
				   "see why, run: peerfs status",
				   r->path);
	if (r->why != EXCHANGE_PUBLIC && r->why != EXCHANGE_UNDECIDED)
		return refuse_private(r);
	if (r->files > PRINTED_MAX)
		output_say("  and %s more, %s in all", format_number(r->files - PRINTED_MAX).text,
			   format_bytes(r->bytes).text);
	if (!r->files)
		output_say("The members have no files at %s for the guest yet.", r->path);
	if (!field_is(r->share, "role", "reader"))
		output_say("The guest's own files there arrive too, including those that have "
			   "stayed on the guest's side.");
	output_say("Later files at or below that path cross too, until the share ends.");
	return EXIT_DONE;
}

static enum exits record(const struct release *r)
{
	json_auto_t *state = nullptr;
	enum exits x = guest_terms_set(r->share, client_path(json_object(), "release", r->inside));

	if (!x && guest_terms_is_exchanged_here(r->share))
		x = exchange_client_await(field_text(r->share, "id"), &state);
	if (x)
		return x;
	output_say("%s is released for the guest %s", r->path, field_text(r->share, "guest"));
	if (!state)
		output_say("this takes effect when %s, which runs the share, has heard of it",
			   field_text(r->share, "computer"));
	return EXIT_DONE;
}

enum exits guest_release_run(const char *typed_path, const char *guest)
{
	enum exits x = EXIT_DONE;
	auto_free char *path = client_entry(typed_path, &x);

	if (!path)
		return x;
	json_auto_t *shares = show_guests_list(path);
	struct release r = {.path = path};

	x = choose_share(&r, shares, guest);
	if (x)
		return x;
	x = check(&r);
	if (x)
		return x;
	x = list_files(&r);
	if (x)
		return x;
	if (confirm_is_typed() && !confirm("Release it?"))
		return client_fail(EXIT_FAILED, "cancelled; nothing was released");
	return record(&r);
}
