// SPDX-License-Identifier: MIT
/* show_nearby.c - part of show.c: what is here, who keeps it, and how safe it is */
#include "prog/show_impl.h"

static void put_sum(const json_t *sum, const char *before, const char *after)
{
	if (!number(sum, "files"))
		return;
	(void)printf("%s%" PRIu64 " files (", before, number(sum, "files"));
	show_put_bytes(number(sum, "bytes"));
	(void)printf(") %s\n", after);
}

static void show_safe(const json_t *f, const json_t *s)
{
	const uint64_t copies = number(s, "copies"), files = number(s, "only_here_files");

	if (copies) {
		(void)printf("  safe: %" PRIu64 " other %s everything", copies,
			     copies == 1 ? "device holds" : "devices hold");
		if (copies + yes(f, "keeps") < number(s, "copies_wanted"))
			(void)printf("; but %" PRIu64 " keepers are wanted",
				     number(s, "copies_wanted"));
	} else if (files) {
		(void)printf("  NOT SAFE: %s%" PRIu64 " %s (", yes(s, "whole") ? "" : "at least ",
			     files, files == 1 ? "file" : "files");
		show_put_bytes(number(s, "only_here_bytes"));
		(void)fputs(") only here", stdout);
	} else if (!yes(s, "whole")) {
		(void)fputs("  not all is known to be safe: peerfs du DIR looks at every file",
			    stdout);
	} else if (number(f, "files") || number(s, "keepers")) {
		(void)fputs("  NOT SAFE: no keeper has promised the folder as it is here", stdout);
	} else {
		return;
	}
	(void)puts(number(s, "keepers")
			   ? ""
			   : "; no other device is a keeper: run peerfs keep DIR all on one");
}

void show_safety(const json_t *f)
{
	const json_t *s = json_object_get(f, "safety");

	if (yes(f, "paused")) {
		(void)fputs("  paused: peerfs resume ", stdout);
		put(text(f, "name"));
		(void)putchar('\n');
	}
	if (s && strcmp(text(f, "role"), "helper") != 0)
		show_safe(f, s);
	if (yes(f, "keeps") || yes(f, "pins"))
		(void)printf("  %s: %s\n", yes(f, "keeps") ? "a keeper" : "pinned",
			     yes(f, "no_room")
				     ? "the disk has no room, see keep_free in peerfs.conf(5)"
			     : yes(f, "fetching") ? "fetching"
			     : number(f, "files_lacking")
				     ? "some files are on no device that is connected"
				     : "all is here");
	if (number(f, "ignored_files")) {
		(void)printf("  ignored, and on this device alone: %" PRIu64 " %s (",
			     number(f, "ignored_files"),
			     number(f, "ignored_files") == 1 ? "file" : "files");
		show_put_bytes(number(f, "ignored_bytes"));
		(void)puts(" of the disk)");
	}
	if (number(f, "pieces_damaged"))
		(void)printf(
			"  %" PRIu64
			" pieces are damaged, and not healed yet: peerfs scrub tells which files\n",
			number(f, "pieces_damaged"));
}

static void show_holders(const json_t *o)
{
	const json_t *h;
	size_t k;

	json_array_foreach(json_object_get(o, "holders"), k, h)
	{
		const char *as = text(h, "as");

		(void)fputs("  ", stdout);
		put(text(h, "name"));
		(void)printf(": %s, %s\n",
			     strcmp(as, "keeper to be") == 0
				     ? "keeper, has not promised this version yet"
			     : strcmp(as, "keeper") == 0 ? as
			     : strcmp(as, "author") == 0 ? "wrote it, and has it unless keepers do"
							 : "helper, may have it",
			     yes(h, "connected") ? "connected" : "not connected");
	}
	(void)printf("  %" PRIu64 " of %" PRIu64 " copies with other keepers%s\n",
		     number(o, "copies"), number(o, "copies_wanted"),
		     yes(o, "kept_here") ? "; this device keeps it, too" : "");
}

static void show_blocks(const json_t *o)
{
	static const char *const words[][3] = {
		{"paused", "the folder is paused: peerfs resume", ""},
		{"offline", "no member is connected: peerfs peers", ""},
		{"offline holder", "no device that is known to have it is connected", ""},
		{"damaged", "it is damaged here, and no device that is connected has it", ""},
		{"unsealed",
		 "it is being written: others get it when it is closed, or by peerfs wait", ""},
		{"missing key",
		 "changes wait for a key that this device lacks: let it meet an admin's", ""},
		{"no space",
		 "the disk has less free than keep_free: nothing is fetched for pins or keeping",
		 ""},
		{"quota", "more is stored than cache_size: what keepers have is evicted", ""},
		{"limit", "fetching is limited: peerfs limit", ""},
		{"role", "this device cannot change it, as a ", ""},
		{"brake", "changes of ", " are held, and may be newer: peerfs status"},
		{"quarantine", "changes of ", " are set aside, and may be newer: peerfs conflicts"},
		{"held there", "",
		 " holds changes of this device and does not apply them: peerfs status"}};
	const json_t *b;
	size_t k;

	json_array_foreach(json_object_get(o, "blocks"), k, b)
	{
		size_t n = 0;

		while (n < ARRAY_LEN(words) && strcmp(words[n][0], text(b, "what")) != 0)
			n++;
		(void)fputs("  ", stdout);
		put(n < ARRAY_LEN(words) ? words[n][1] : text(b, "what"));
		put(text(b, "who"));
		(void)puts(n < ARRAY_LEN(words) ? words[n][2] : "");
	}
	if (k == 0)
		(void)puts("  nothing stands in its way");
}

static void put_rule(const json_t *i)
{
	if (!text(i, "file")[0]) {
		(void)fputs("its name, which is that of the local rules", stdout);
		return;
	}
	(void)printf("line %" PRIu64 " of %s: ", number(i, "line"), text(i, "file"));
	put(text(i, "pattern"));
}

static void show_ignored(const json_t *i)
{
	const bool here = yes(i, "stays_here");

	if (yes(i, "matches") || (!here && text(i, "file")[0])) {
		(void)fputs(!yes(i, "matches") ? "  not ignored, by "
			    : here             ? "  ignored by "
			    : yes(i, "exists") ? "  shared, as it was made before the rule or "
						 "elsewhere, in spite of "
					       : "  it would be ignored by ",
			    stdout);
		put_rule(i);
		(void)putchar('\n');
	} else if (here) {
		(void)puts("  no rule matches it now: to share it, mv it to another name and back");
	}
	if (yes(i, "hides"))
		(void)puts("  it hides what other devices have under that name: mv it away to see "
			   "that");
	if (yes(i, "rules_behind"))
		(void)puts("  the newest .peerfsignore is on no device that is connected: an "
			   "earlier one counts");
}

static void show_why(const json_t *o)
{
	char when[SHOW_TIME_TEXT];

	if (text(o, "author")[0]) {
		show_time_text(number(o, "modified_ms"), when);
		(void)fputs("  the newest version is by ", stdout);
		put(text(o, "author"));
		(void)printf(", modified %s\n", when);
	}
	if (strcmp(text(o, "pin"), "auto") != 0)
		(void)puts(text(o, "pin")[0] == 'k' ? "  pinned"
						    : "  pinned by a directory above it");
	show_ignored(json_object_get(o, "ignored"));
	show_holders(o);
	show_blocks(o);
	if (!text(o, "last_failure")[0] || number(o, "local") == number(o, "size"))
		return;
	show_time_text(number(o, "last_failure_ms"), when);
	(void)printf("  the last read failed at %s: %s\n", when, text(o, "last_failure"));
}

void show_nearby(const json_t *o, const char *command, bool local)
{
	if (strcmp(command, "du") == 0) {
		show_put_bytes(number(o, local ? "local" : "size"));
		(void)putchar('\t');
		put(text(o, "path"));
		(void)putchar('\n');
		if (!local)
			put_sum(json_object_get(o, "only_here"), "\t", "only here");
		return;
	}
	put(text(o, "path"));
	(void)fputs(": ", stdout);
	if (!json_object_get(o, "size")) {
		const json_t *i = json_object_get(o, "ignored");
		(void)puts(yes(i, "exists") ? "on this device alone" : "there is none");
		show_ignored(i);
		return;
	}
	show_put_bytes(number(o, "local"));
	(void)fputs(" of ", stdout);
	show_put_bytes(number(o, "size"));
	(void)puts(" here");
	if (strcmp(command, "why") == 0)
		show_why(o);
	if (strcmp(command, "holders") == 0)
		show_holders(o);
	if (strcmp(command, "pin") == 0)
		put_sum(json_object_get(o, "absent"), "  ",
			"are being fetched: peerfs wait --pulled");
	if (strcmp(command, "evict") == 0 || strcmp(command, "keep") == 0)
		put_sum(json_object_get(o, "held"), "  ",
			"stay until enough other keepers have them: peerfs holders");
	if (strcmp(command, "evict") != 0)
		return;
	put_sum(json_object_get(o, "pinned"), "  ", "are pinned: peerfs unpin");
	put_sum(json_object_get(o, "kept"), "  ", "are kept here: peerfs keep PATH none");
	put_sum(json_object_get(o, "open"), "  ", "are open");
}

void show_scrubbed(const json_t *o)
{
	const json_t *f, *p;
	size_t i, k;

	json_array_foreach(json_object_get(o, "folders"), i, f)
	{
		put(text(f, "name"));
		(void)printf(": %" PRIu64 " pieces verified, ", number(f, "pieces"));
		show_put_bytes(number(f, "bytes"));
		(void)printf("; %" PRIu64 " found damaged", number(f, "found"));
		if (number(f, "left"))
			(void)printf("\n  %" PRIu64 " are on no device that is connected, and are "
				     "healed when one comes; %" PRIu64
				     " files of the present tree have them\n",
				     number(f, "left"), number(f, "damaged"));
		else
			(void)puts(number(f, "found") ? ", all healed" : "");
		json_array_foreach(json_object_get(f, "damaged_paths"), k, p)
		{
			(void)fputs("  damaged: ", stdout);
			put(text(p, "path"));
			(void)putchar('\n');
		}
	}
}
