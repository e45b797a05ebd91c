// SPDX-License-Identifier: MIT
/* pin_space.c - see pin_space.h */
#include "cli/contents/pin_space.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/term/output.h"
#include "os/field.h"

static uint64_t without(uint64_t whole, uint64_t part)
{
	return whole - MIN(whole, part);
}

uint64_t pin_space_room(const struct pin_space *s)
{
	return without(s->free + without(s->stored, s->staying), s->absent_elsewhere);
}

/* Return the bytes here that a survey shows as not evictable. */
static uint64_t staying_bytes(const json_t *survey)
{
	return field_number(json_object_get(survey, "pinned"), "bytes") +
	       field_number(json_object_get(survey, "kept"), "bytes") +
	       field_number(json_object_get(survey, "held"), "bytes");
}

static bool has_missing_pins(const json_t *folder)
{
	const json_t *missing = json_object_get(json_object_get(folder, "pending"), "missing");

	return json_array_size(json_object_get(missing, "pinned_paths")) ||
	       field_number(missing, "postponed") || field_flag(missing, "searching");
}

enum exits pin_space_check(const char *path)
{
	json_auto_t *pin = NULL;
	const enum exits x =
		client_once(false, "survey", client_path(json_object(), "path", path), &pin);

	if (x || !field_number(pin, "absent_data"))
		return x;
	const char *name = field_text(pin, "folder");
	json_auto_t *folder = peek_folder(name);
	struct pin_space s = {.absent = field_number(pin, "absent_data"),
			      .free = field_number(folder, "store_free"),
			      .stored = field_number(folder, "piece_bytes")};

	if (!json_object_get(folder, "store_free")) /* The disk cannot be measured. */
		return EXIT_DONE;
	if (json_object_get(folder, "bucket")) /* The contents do not stay on the disk. */
		return EXIT_DONE;
	if (s.absent <= s.free && !has_missing_pins(folder)) /* This saves a walk of the folder. */
		return EXIT_DONE;
	json_auto_t *all = peek_daemon("survey", json_pack("{s:s}", "path", name));

	s.absent_elsewhere =
		without(field_number(all, "pinned_absent"), field_number(pin, "pinned_absent"));
	s.staying = without(staying_bytes(all), staying_bytes(pin)) + field_number(pin, "local");
	if (s.absent <= pin_space_room(&s))
		return EXIT_DONE;
	return client_fail(EXIT_NO_SPACE,
			   "cannot pin %s: it needs %s, and this disk has free space for %s%s. Pin "
			   "less, or free some space.",
			   output_quote(path), format_bytes(s.absent).text,
			   format_bytes(pin_space_room(&s)).text,
			   s.absent_elsewhere ? " beside the other pins" : "");
}
