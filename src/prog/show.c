// SPDX-License-Identifier: MIT
/*
 * show.c - print what the daemon told
 *
 * Text comes from other devices, too: it goes through client_put().
 */
#include "cli/output.h"
#include "prog/show_impl.h"
#include <ctype.h>
#include <time.h>

/* A path in a folder as a shell takes it, in whatever directory that is; mount empty: the folder is
 * not mounted. */
static void put_path(const char *mount, const char *path)
{
	static const char plain[] = "/._-+,:@%=";
	const char *const parts[] = {mount, path};
	bool quoted = false;

	for (size_t k = 0; k < ARRAY_LEN(parts); k++)
		for (const char *s = parts[k]; *s; s++)
			quoted |= (unsigned char)*s < 0x80 && !isalnum((unsigned char)*s) &&
				  !strchr(plain, *s);
	if (!quoted) {
		put(mount);
		put(path);
		return;
	}
	(void)putchar('\'');
	for (size_t k = 0; k < ARRAY_LEN(parts); k++)
		for (const char *s = parts[k]; *s;) {
			const size_t len = strcspn(s, "'");

			client_put(stdout, (struct bytes){(const uint8_t *)s, len});
			(void)fputs(s[len] ? "'\\''" : "", stdout);
			s += len + (s[len] != 0);
		}
	(void)putchar('\'');
}

void show_put_bytes(uint64_t n)
{
	static const char *const units[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
	unsigned unit = 0;

	if (n < 1024) {
		(void)printf("%" PRIu64 " bytes", n);
		return;
	}
	uint64_t tenths = n / 1024 * 10 + n % 1024 * 10 / 1024;

	while (tenths >= 10240 && unit + 1 < ARRAY_LEN(units)) {
		tenths /= 1024;
		unit++;
	}
	(void)printf("%" PRIu64 ".%" PRIu64 " %s", tenths / 10, tenths % 10, units[unit]);
}

/* Local time, as "peerfs restore --at" takes it. */
void show_time_text(uint64_t ms, char ret[SHOW_TIME_TEXT])
{
	time_t t = (time_t)(ms / 1000);
	char text[SHOW_TIME_TEXT] = "";
	struct tm tm;

	if (localtime_r(&t, &tm))
		(void)strftime(text, sizeof(text), "%F %T", &tm);
	(void)snprintf(ret, SHOW_TIME_TEXT, "%.27s.%03u", text, (unsigned)(ms % 1000));
}

void show_json(const json_t *o)
{
	output_document(o);
}

/* What other devices changed and is not in the tree. */
static void show_aside(const json_t *list)
{
	const json_t *a;
	size_t i;

	json_array_foreach(list, i, a)
	{
		const char *name = text(a, "name")[0] ? text(a, "name") : text(a, "device");
		const char *why = text(a, "why");

		(void)fputs("  set aside: ", stdout);
		(void)printf("%" PRIu64 " bundles of ", number(a, "bundles"));
		put(name);
		if (strcmp(why, "mass change") == 0) {
			(void)printf(", which %s: peerfs accept ", text(a, "what"));
			put(name);
			(void)fputs(", or peerfs reject ", stdout);
			put(name);
		} else if (strcmp(why, "too many incarnations") == 0) {
			(void)fputs(", which was killed or put back too often, or is not honest: "
				    "peerfs accept ",
				    stdout);
			put(name);
			(void)fputs(", or peerfs reject ", stdout);
			put(name);
		} else if (strcmp(why, "not accepted") == 0) {
			(void)fputs(", made when it might not write, or rejected; taken in all the "
				    "same by: peerfs accept ",
				    stdout);
			put(name);
			(void)fputs(yes(a, "decided") ? "" : ", or dropped by: peerfs reject ",
				    stdout);
			put(yes(a, "decided") ? "" : name);
		} else {
			(void)fputs(", which had seen others that are set aside", stdout);
		}
		(void)putchar('\n');
	}
}

/* What this device changed and others have not taken over. */
static void show_aside_by(const json_t *list)
{
	const json_t *a;
	size_t i;

	json_array_foreach(list, i, a)
	{
		(void)fputs("  set aside by ", stdout);
		put(text(a, "name"));
		(void)printf(": %" PRIu64 " bundles of this device, as when it removed or rewrote "
			     "much at once.  To be said there, not here: peerfs accept ",
			     number(a, "bundles"));
		put(text(a, "author"));
		(void)fputs(", or peerfs reject ", stdout);
		put(text(a, "author"));
		(void)putchar('\n');
	}
}

static void show_forks(const json_t *list)
{
	const json_t *a;
	size_t i;

	json_array_foreach(list, i, a)
	{
		(void)fputs("  forked: ", stdout);
		put(text(a, "name")[0] ? text(a, "name") : text(a, "device"));
		(void)fputs(" gave one number to two different changes; both are kept\n", stdout);
	}
}

static void show_slowed(const json_t *list)
{
	const json_t *a;
	size_t i;

	json_array_foreach(list, i, a)
	{
		(void)fputs("  slowed: ", stdout);
		put(text(a, "name"));
		(void)printf(", process %" PRIu64 ", has read %" PRIu64
			     " files that were not here: mass_read in peerfs.conf(5)\n",
			     number(a, "pid"), number(a, "files"));
	}
}

static void show_folder(const json_t *f)
{
	(void)putchar('\n');
	put(text(f, "name"));
	if (text(f, "mount")[0]) {
		(void)fputs(", mounted on ", stdout);
		put(text(f, "mount"));
	} else if (strcmp(text(f, "role"), "helper") != 0) {
		(void)fputs(", not mounted: peerfs mount ", stdout);
		put(text(f, "name"));
	}
	(void)printf("\n  role %s, %" PRIu64 " members, %" PRIu64 " connected\n", text(f, "role"),
		     number(f, "members"), number(f, "connected"));
	if (yes(f, "freshness_unknown"))
		(void)puts("  freshness unknown: only helpers are connected, which could withhold "
			   "changes");
	if (strcmp(text(f, "role"), "helper") == 0)
		(void)printf("  it can read nothing: %" PRIu64 " bundles, and of contents ",
			     number(f, "bundles"));
	else
		(void)printf("  %" PRIu64 " files: small ones are here, of the others ",
			     number(f, "files"));
	show_put_bytes(number(f, "pack_bytes") + number(f, "bytes_unsealed"));
	(void)fputs("; ", stdout);
	show_put_bytes(number(f, "fetched_bytes"));
	(void)fputs(" fetched since the daemon started\n", stdout);
	if (number(f, "files_unsealed"))
		(void)printf("  %" PRIu64 " files are being sealed\n", number(f, "files_unsealed"));
	if (number(f, "reads_waiting"))
		(void)printf("  %" PRIu64 " reads wait for other devices\n",
			     number(f, "reads_waiting"));
	show_slowed(json_object_get(f, "slowed"));
	show_safety(f);
	show_aside(json_object_get(f, "set_aside"));
	show_aside_by(json_object_get(f, "set_aside_by"));
	show_forks(json_object_get(f, "forks"));
	if (number(f, "conflicts"))
		(void)printf("  %" PRIu64 " conflicts: peerfs conflicts\n", number(f, "conflicts"));
}

void show_status(const json_t *o)
{
	const json_t *f;
	size_t i;

	(void)fputs("device ", stdout);
	put(text(o, "name"));
	(void)printf(" (%.16s), daemon %s, process %" PRIu64 "\n", text(o, "device"),
		     text(o, "version"), number(o, "pid"));
	if (text(o, "addresses")[0]) {
		(void)fputs("listens at ", stdout);
		put(text(o, "addresses"));
		(void)putchar('\n');
	} else {
		(void)puts("does not listen");
	}
	if (number(o, "folders_unopened"))
		(void)printf("%" PRIu64 " folders cannot be opened: the daemon's log says why\n",
			     number(o, "folders_unopened"));
	else if (json_array_size(json_object_get(o, "folders")) == 0)
		(void)puts("no folders yet: peerfs create NAME DIR, or peerfs join INVITATION DIR");
	json_array_foreach(json_object_get(o, "folders"), i, f) show_folder(f);
}

void show_path(const json_t *o)
{
	char when[SHOW_TIME_TEXT];

	put(text(o, "path"));
	(void)printf(": %s, %s", text(o, "type"), text(o, "state"));
	if (strcmp(text(o, "type"), "file") == 0) {
		(void)fputs(", ", stdout);
		show_put_bytes(number(o, "local"));
		(void)fputs(" of ", stdout);
		show_put_bytes(number(o, "size"));
		(void)fputs(" here", stdout);
	}
	(void)putchar('\n');
	if (yes(o, "conflict_copy"))
		(void)puts("  a conflict copy: rename or remove it when you are done with it");
	else if (yes(o, "conflict"))
		(void)puts("  in conflict: peerfs conflicts lists the copies");
	if (!text(o, "last_failure")[0])
		return;
	show_time_text(number(o, "last_failure_ms"), when);
	(void)printf("  the last read failed at %s: %s\n", when, text(o, "last_failure"));
}

static void show_session(const json_t *p)
{
	(void)fputs("  ", stdout);
	put(text(p, "name"));
	(void)printf(" (%.16s), %s", text(p, "device"), text(p, "role"));
	if (yes(p, "self")) {
		(void)puts(", this device");
		return;
	}
	if (yes(p, "sheet")) {
		(void)puts(", a recovery sheet");
		return;
	}
	if (!yes(p, "connected")) {
		(void)fputs(", not connected", stdout);
		if (text(p, "addresses")[0]) {
			(void)fputs("; known at ", stdout);
			put(text(p, "addresses"));
		}
		(void)putchar('\n');
		return;
	}
	(void)fputs(", connected ", stdout);
	put(text(p, "address"));
	(void)printf(", lacks %" PRIu64 " bundles", number(p, "lacks_bundles"));
	if (number(p, "set_aside_bundles"))
		(void)printf(", has set %" PRIu64 " aside", number(p, "set_aside_bundles"));
	(void)fputs("; fetched ", stdout);
	show_put_bytes(number(p, "fetched_bytes"));
	(void)fputs(" from it, served it ", stdout);
	show_put_bytes(number(p, "served_bytes"));
	(void)putchar('\n');
}

static void show_peer(const json_t *p)
{
	show_session(p);
	if (number(p, "lies"))
		(void)printf("    dropped %" PRIu64
			     " times for saying what cannot be; kept out for "
			     "%" PRIu64 " s more\n",
			     number(p, "lies"), (number(p, "barred_ms") + 999) / 1000);
	if (number(p, "slowed_ms"))
		(void)printf("    slowed for %" PRIu64 " s in all, as it sent much\n",
			     (number(p, "slowed_ms") + 999) / 1000);
	if (yes(p, "unreadable"))
		(void)puts("    it signed changes that cannot be read: none after them is taken");
	if (number(p, "lies") || yes(p, "unreadable"))
		(void)puts("    if its program is as new as this one, it is not honest: peerfs "
			   "revoke");
}

static void show_by_folder(const json_t *o, void (*show)(const json_t *member))
{
	const char *folder = "";
	const json_t *p;
	size_t i;

	json_array_foreach(json_object_get(o, "peers"), i, p)
	{
		if (strcmp(folder, text(p, "folder")) != 0) {
			folder = text(p, "folder");
			put(folder);
			(void)putchar('\n');
		}
		show(p);
	}
	if (i == 0)
		(void)puts("no folders yet");
}

void show_peers(const json_t *o)
{
	show_by_folder(o, show_peer);
}

static void show_device(const json_t *p)
{
	const char *role = text(p, "role");

	(void)printf("  %.16s  %-7s ", text(p, "device"),
		     strcmp(role, "none") == 0 ? "gone" : role);
	put(text(p, "name"));
	(void)puts(yes(p, "self")    ? " (this device)"
		   : yes(p, "sheet") ? " (a recovery sheet)"
				     : "");
}

void show_devices(const json_t *o)
{
	show_by_folder(o, show_device);
}

static void show_seat(const json_t *o, const json_t *f)
{
	const bool gone = strcmp(text(f, "role"), "none") == 0;
	const json_t *unaware = json_object_get(f, "unaware"), *name;
	size_t i;

	put(text(o, "name"));
	(void)printf(" (%.16s) is %s of ", text(o, "device"),
		     gone                        ? "no longer a member"
		     : text(f, "role")[0] == 'a' ? "now an admin"
		     : text(f, "role")[0] == 'w' ? "now a writer"
						 : "now a reader");
	put(text(f, "name"));
	(void)putchar('\n');
	if (gone) {
		(void)printf("  It could have read all that was there until now: %" PRIu64
			     " files, and their earlier versions.\n"
			     "  What it has copied cannot be taken back: change the secrets that "
			     "were among them.\n",
			     number(f, "files"));
		(void)puts(yes(f, "new_key")
				   ? "  What is written from now on is sealed under a new key."
				   : "  The folder's key could NOT be changed: the log says why.");
	}
	json_array_foreach(unaware, i, name)
	{
		(void)fputs(i ? ", "
			      : "  Not connected, and go on as before until they hear of it: ",
			    stdout);
		put(json_is_string(name) ? json_string_value(name) : "");
	}
	if (i)
		(void)putchar('\n');
}

void show_seated(const json_t *o)
{
	const json_t *f;
	size_t i;

	json_array_foreach(json_object_get(o, "folders"), i, f)
	{
		if (!text(f, "failed")[0]) {
			show_seat(o, f);
			continue;
		}
		(void)fputs("not done: ", stdout);
		put(text(f, "failed"));
		(void)putchar('\n');
	}
}

static void show_writer(const char *what, const char *mount, const json_t *v)
{
	char when[SHOW_TIME_TEXT];

	if (!text(v, "device")[0]) { /* it has no versions */
		(void)printf("    %s%s, ", what, text(v, "type"));
		put_path(mount, text(v, "path"));
		(void)putchar('\n');
		return;
	}
	show_time_text(number(v, "time_ms"), when);
	(void)printf("    %s%s  ", what, when);
	put(text(v, "device"));
	if (text(v, "state")[0]) {
		(void)printf(", %s\n", text(v, "state"));
		return;
	}
	(void)fputs(", ", stdout);
	show_put_bytes(number(v, "size"));
	if (text(v, "path")[0]) {
		(void)fputs(", ", stdout);
		put_path(mount, text(v, "path"));
	}
	(void)putchar('\n');
}

/* Whether there is any. */
static bool show_quarantine(json_t *folders)
{
	const char *name;
	json_t *list;
	bool any = false;

	json_object_foreach(folders, name, list)
	{
		if (!json_array_size(list))
			continue;
		put(name);
		(void)puts(": changes in quarantine, which are not in the tree");
		show_aside(list);
		any = true;
	}
	return any;
}

void show_conflicts(const json_t *o)
{
	const json_t *c, *with, *base, *mounts = json_object_get(o, "mounts");
	size_t i;

	json_array_foreach(json_object_get(o, "conflicts"), i, c)
	{
		const char *mount = text(mounts, text(c, "folder"));

		with = json_object_get(c, "with");
		base = json_object_get(c, "base");
		if (!mount[0]) {
			put(text(c, "folder"));
			(void)fputs(", not mounted: ", stdout);
		}
		put_path(mount, text(c, "path"));
		(void)printf(": %s\n", text(c, "what"));
		if (text(c, "device")[0])
			show_writer("this  ", mount, c);
		if (with)
			show_writer("other ", mount, with);
		if (base)
			show_writer("base  ", mount, base);
	}
	if (number(o, "left_out"))
		(void)printf("%" PRIu64 " more do not fit here: they are listed when these have "
			     "ended\n",
			     number(o, "left_out"));
	if (i > 0)
		(void)puts("peerfs resolve PATH --keep mine|theirs|both|base|NAME ends one, with "
			   "--all also those below PATH");
	if (!show_quarantine(json_object_get(o, "quarantine")) && i == 0)
		(void)puts("no conflicts");
}

void show_resolved(const json_t *o)
{
	const json_t *f;
	size_t i;

	if (number(o, "resolved") == 1) {
		(void)fputs("resolved ", stdout);
		put(text(o, "file"));
		(void)putchar('\n');
	} else {
		(void)printf("resolved %" PRIu64 " conflicts\n", number(o, "resolved"));
	}
	json_array_foreach(json_object_get(o, "failed"), i, f)
	{
		(void)fputs("not resolved: ", stdout);
		put_path("", text(f, "path"));
		(void)fputs(": ", stdout);
		put(text(f, "why"));
		(void)putchar('\n');
	}
	if (number(o, "unresolved") > i)
		(void)printf("and %" PRIu64 " more\n", number(o, "unresolved") - i);
}

static void show_version(const json_t *v)
{
	char when[SHOW_TIME_TEXT];
	const char *state = text(v, "state");

	show_time_text(number(v, "time_ms"), when);
	(void)printf("%s  ", when);
	put(text(v, "device"));
	(void)fputs(", ", stdout);
	show_put_bytes(number(v, "size"));
	if (number(v, "local") < number(v, "size"))
		(void)fputs(", contents elsewhere", stdout);
	(void)printf(", %s", strcmp(state, "copy") == 0 ? "conflict copy" : state);
	if (number(v, "until_ms")) {
		show_time_text(number(v, "until_ms"), when);
		(void)printf(" %s", when);
	}
	if (text(v, "by")[0]) {
		(void)fputs(" by ", stdout);
		put(text(v, "by"));
	}
	(void)putchar('\n');
}

static void show_ended(const json_t *x, const char *mount, const char *name)
{
	char when[SHOW_TIME_TEXT];

	show_time_text(number(x, "until_ms"), when);
	(void)printf("%s  %s by ", when, text(x, "state"));
	put(text(x, "by"));
	(void)printf(", %s: ", text(x, "type"));
	put(name);
	if (text(x, "now")[0]) {
		(void)fputs(", now ", stdout);
		put_path(mount, text(x, "now"));
	}
	(void)putchar('\n');
}

void show_versions(const json_t *o)
{
	const json_t *x, *versions = json_object_get(o, "versions");
	bool dir = strcmp(text(o, "type"), "dir") == 0, gone = number(o, "until_ms") > 0;
	const char *mount = text(o, "mount");
	size_t i;

	if (dir && gone)
		show_ended(o, mount, text(o, "path"));
	json_array_foreach(versions, i, x) show_version(x);
	json_array_foreach(json_object_get(o, "ended"), i, x)
	{
		show_ended(x, mount, text(x, "name"));
	}
	if (i > 0 || json_array_size(versions) || gone)
		return;
	if (dir)
		(void)puts("nothing was removed or moved away here");
	else
		(void)printf("a %s has no versions\n", text(o, "type"));
}

void show_restored(const char *path, const json_t *o)
{
	char when[SHOW_TIME_TEXT];

	show_time_text(number(o, "time_ms"), when);
	if (!number(o, "restored")) {
		put(path);
		(void)printf(" is as it was at %s: nothing to restore\n", when);
		return;
	}
	(void)fputs("restored ", stdout);
	put(path);
	(void)printf(" as of %s", when);
	if (number(o, "restored") + number(o, "unchanged") > 1)
		(void)printf(": %" PRIu64 " entries, %" PRIu64 " were there", number(o, "restored"),
			     number(o, "unchanged"));
	if (number(o, "elsewhere"))
		(void)fputs("; its contents are elsewhere, and come when it is read", stdout);
	(void)putchar('\n');
}
