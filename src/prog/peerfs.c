// SPDX-License-Identifier: MIT
/*
 * peerfs.c - the command: what users type
 *
 * Each command is a row of the table at the end.  It asks the daemon, starting it when the command
 * needs one, and mounts itself: the /dev/fuse descriptor goes to the daemon with the request.
 * Errors say what happened, to which path or peer, and what to do next; exits.h has the codes.
 */
#include "front/mount.h"
#include "prog/client.h"
#include "prog/device.h"
#include "prog/invite.h"
#include "prog/nearby.h"
#include "prog/offline.h"
#include "prog/point.h"
#include "prog/settings.h"
#include "prog/sheet.h"
#include "prog/show.h"
#include "prog/undo.h"
#include "prog/unlock.h"
#include "sys/fdio.h"
#include "sys/rand.h"
#include <getopt.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/resource.h>

#define SOURCE "peerfs:" /* and a folder's name: what is mounted, as mount(8) shows it */

struct command {
	const char *name, *usage, *help;
	int least, most; /* arguments besides options */
	enum exits (*run)(const struct command *c, char **args, int count);
};
struct options { /* given to the command at hand */
	const char *name, *listen, *role, *expires, *at, *to, *keep, *uses, *out, *file;
	bool print, json, lazy, rebuild, all, qr, revoke, adopt, force, restore;
	const char *limits[LIMITS];
	struct nearby nearby;
};
static struct options given;

static enum exits usage(const struct command *c)
{
	return client_fail(EXIT_USAGE, "usage: peerfs %s %s", c->name, c->usage);
}

/* ---- mounting ---- */

static enum exits mount_first(struct ctl *c, const struct paths *p, const char *name,
			      const char *want)
{
	char dir[PATHS_MAX];
	bool made;
	enum exits x = point_prepare(want, dir, &made);

	if (x)
		return x;
	x = point_attach(c, p, name, dir);
	point_unmake(dir, made && x);
	if (!x)
		(void)printf("mounted \"%s\" on %s\n", name, dir);
	return x;
}

static enum exits change(const char *dir, const char *options)
{
	char text[512];

	return mount_change(dir, options, text, sizeof(text)) ? client_fail(EXIT_FAILED, "%s", text)
							      : EXIT_DONE;
}

/* As the kernel does for a disk that is mounted twice: one file system, in two places. */
static enum exits mount_twice(const char *now, const char *dir, const char *options)
{
	char text[512];

	if (mount_again(now, dir, options, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	return EXIT_DONE;
}

/* options: those of mount(8), if it is that which asks; else NULL. */
static enum exits mount_folder(char **args, int count, const char *options)
{
	struct paths p;
	struct ctl c;
	json_t *f;
	enum exits x = client_paths(&p);

	if (!x)
		x = client_connect(&p, true, &c);
	if (x)
		return x;
	x = client_ask(&c, "folder", json_pack("{s:s}", "name", args[0]), -1, &f);
	if (x) {
		ctl_close(&c);
		return x;
	}
	const char *now = json_string_value(json_object_get(f, "mount"));
	const char *last = json_string_value(json_object_get(f, "last_mount"));
	const char *want = count > 1 ? args[1] : last;
	const char *role = json_string_value(json_object_get(f, "role"));
	const bool twice = options && now && mount_connection(now);

	if (role && strcmp(role, role_text(ROLE_HELPER)) == 0)
		x = client_fail(EXIT_REFUSED,
				"this device is a helper of \"%s\": it can read nothing", args[0]);
	else if (twice)
		x = mount_twice(now, want, options);
	else if (now && now[0])
		x = client_fail(EXIT_FAILED, "\"%s\" is mounted on %s already", args[0], now);
	else if (!want || !want[0])
		x = client_fail(EXIT_USAGE, "where to?  peerfs mount %s DIR", args[0]);
	if (!x && !twice)
		x = mount_first(&c, &p, args[0], want);
	if (!x && !twice && options)
		x = change(want, options);
	json_decref(f);
	ctl_close(&c);
	return x;
}

static enum exits run_mount(const struct command *cmd, char **args, int count)
{
	(void)cmd;
	return mount_folder(args, count, NULL);
}

/*
 * What mount(8) makes of a mount -o remount, a mount -t fuse.peerfs or a line of fstab(5), by way
 * of mount.fuse(8): peerfs peerfs:NAME DIR -o OPTIONS.
 */
static enum exits for_mount(int argc, char **argv)
{
	char *args[] = {argv[1] + strlen(SOURCE), argc > 2 ? argv[2] : NULL};
	const char *options = argc > 4 ? argv[4] : "";

	if (argc != 3 && (argc != 5 || strcmp(argv[3], "-o") != 0))
		return client_fail(EXIT_USAGE, "usage: peerfs " SOURCE "NAME DIR [-o OPTIONS]");
	return mount_has_option(options, "remount") ? change(args[1], options)
						    : mount_folder(args, 2, options);
}

static enum exits run_umount(const struct command *cmd, char **args, int count)
{
	char dir[PATHS_MAX], text[512];
	struct paths p;
	enum exits x = client_absolute(args[0], dir);

	(void)cmd, (void)count;
	if (!x)
		x = client_paths(&p);
	if (!x)
		x = client_let_go(&p);
	if (x)
		return x;
	enum err e = mount_detach(dir, given.lazy, text, sizeof(text));

	if (e == ERR_INVAL || e == ERR_NOENT)
		return client_fail(EXIT_NO_SUCH, "%s", text);
	return e ? client_fail(EXIT_FAILED, "%s", text) : EXIT_DONE;
}

/* ---- folders ---- */

static enum exits run_create(const struct command *cmd, char **args, int count)
{
	char dir[PATHS_MAX];
	struct paths p;
	struct ctl c;
	bool made;
	enum exits x = client_paths(&p);

	(void)cmd, (void)count;
	if (!x)
		x = point_prepare(args[1], dir, &made);
	if (x)
		return x;
	x = client_connect(&p, true, &c);
	if (x) {
		point_unmake(dir, made);
		return x;
	}
	x = client_ask(&c, "create", json_pack("{s:s}", "name", args[0]), -1, NULL);
	if (!x)
		x = point_tell(point_attach(&c, &p, args[0], dir), "created", args[0], dir);
	else
		point_unmake(dir, made);
	ctl_close(&c);
	return x;
}

static enum exits run_join(const struct command *cmd, char **args, int count)
{
	const bool key_given = !given.file && count > 0;
	const struct invite_join j = {.key = key_given ? args[0] : NULL,
				      .file = given.file,
				      .dir = count > key_given ? args[count - 1] : NULL,
				      .name = given.name,
				      .at = given.at,
				      .adopt = given.adopt};

	return (given.file && count > 1) || (j.adopt && !j.dir) ? usage(cmd) : invite_join(&j);
}

static enum exits run_leave(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)count;
	return invite_leave(args[0], given.force);
}

static enum exits run_recovery(const struct command *cmd, char **args, int count)
{
	const struct invite_join j = {.file = given.file,
				      .dir = count ? args[0] : NULL,
				      .name = given.name,
				      .at = given.at};

	if (given.print && !given.restore && count)
		return sheet_print(args[0]);
	return given.restore && !given.print && given.at ? sheet_restore(&j) : usage(cmd);
}

static enum exits run_invite(const struct command *cmd, char **args, int count)
{
	const struct invite i = {args[0],    given.role, given.expires,
				 given.uses, given.out,  given.qr};

	(void)count;
	if (given.revoke)
		return invite_revoke(args[0]);
	if (given.print || given.out || given.qr)
		return given.print && given.out ? usage(cmd) : invite_token(&i);
	return given.expires || given.uses ? usage(cmd) : invite_pair(&i);
}

/* ---- what there is ---- */

static enum exits ask_and_show(const char *method, json_t *take_parameters,
			       void (*show)(const json_t *o))
{
	json_t *answer;
	enum exits x = client_once(false, method, take_parameters, &answer);

	if (!x) {
		(given.json ? show_json : show)(answer);
		json_decref(answer);
	}
	return x;
}

static enum exits run_status(const struct command *cmd, char **args, int count)
{
	enum exits x;

	(void)cmd;
	if (count == 0)
		return ask_and_show("status", NULL, show_status);
	char *path = client_entry(args[0], &x);

	if (path)
		x = ask_and_show("status", client_path(json_object(), "path", path), show_path);
	free(path);
	return x;
}

static enum exits run_peers(const struct command *cmd, char **args, int count)
{
	if (count == 0)
		return ask_and_show("peers", NULL, show_peers);
	return count == 2 && strcmp(args[0], "add") == 0 ? invite_look_at(args[1]) : usage(cmd);
}

static enum exits run_conflicts(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)args, (void)count;
	return ask_and_show("conflicts", NULL, show_conflicts);
}

static enum exits run_resolve(const struct command *cmd, char **args, int count)
{
	enum exits x;

	if (!given.keep)
		return usage(cmd);
	json_t *paths = json_array(), *answer;

	for (int i = 0; i < count; i++) {
		char *path = client_entry(args[i], &x);

		if (!path) {
			json_decref(paths);
			return x;
		}
		(void)json_array_append_new(paths, client_path(json_object(), "path", path));
		free(path);
	}
	json_t *what = json_pack("{s:o, s:b}", "paths", paths, "all", given.all);

	x = client_once(false, "resolve", client_path(what, "keep", given.keep), &answer);
	if (x)
		return x;
	(given.json ? show_json : show_resolved)(answer);
	if (json_integer_value(json_object_get(answer, "unresolved")))
		x = EXIT_PARTLY;
	json_decref(answer);
	return x;
}

static void show_decided(const json_t *o)
{
	const json_t *name;
	size_t i;

	json_array_foreach(json_object_get(o, "folders"), i, name)(void)
		printf("decided in %s, for all its members\n", json_string_value(name));
}

static enum exits ask_decide(char **args, int count, bool accept)
{
	json_t *ask = json_pack("{s:s, s:b}", "device", args[0], "accept", accept);

	if (count > 1)
		(void)json_object_set_new(ask, "folder", json_string(args[1]));
	return ask_and_show("decide", ask, show_decided);
}

static enum exits run_accept(const struct command *cmd, char **args, int count)
{
	(void)cmd;
	return ask_decide(args, count, true);
}

static enum exits run_reject(const struct command *cmd, char **args, int count)
{
	(void)cmd;
	return ask_decide(args, count, false);
}

/* ---- contents ---- */

static enum exits run_nearby(const struct command *cmd, char **args, int count)
{
	struct nearby *a = &given.nearby;

	a->paths = args;
	a->count = count;
	a->json = given.json;
	return strcmp(cmd->name, "keep") == 0     ? nearby_keep(a)
	       : strcmp(cmd->name, "copies") == 0 ? nearby_copies(a)
	       : strcmp(cmd->name, "wait") == 0   ? nearby_wait(a)
	       : strcmp(cmd->name, "scrub") == 0  ? nearby_scrub(a)
						  : nearby_each(cmd->name, a);
}

/* ---- members ---- */

static enum exits run_devices(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)args, (void)count;
	return ask_and_show("peers", NULL, show_devices);
}

/* role, revoke, retire: the folder's name may follow what each must have. */
static enum exits run_seat(const struct command *cmd, char **args, int count)
{
	json_t *answer, *f;
	size_t i;
	enum exits x = client_once(false, cmd->name,
				   json_pack("{s:s, s:s*, s:s*}", "device", args[0], "role",
					     cmd->least > 1 ? args[1] : NULL, "folder",
					     count > cmd->least ? args[count - 1] : NULL),
				   &answer);

	if (x)
		return x;
	(given.json ? show_json : show_seated)(answer);
	json_array_foreach(json_object_get(answer, "folders"), i, f)
	{
		if (json_object_get(f, "failed"))
			x = EXIT_PARTLY;
	}
	json_decref(answer);
	return x;
}

/* ---- history ---- */

static enum exits run_versions(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)count;
	return undo_versions(args[0], given.json);
}

static enum exits run_restore(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)count;
	return undo_restore(args[0], given.at, given.to, given.json);
}

/* ---- without the daemon ---- */

static enum exits run_fsck(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)count;
	return offline_fsck(args[0], given.rebuild);
}

static enum exits run_export(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)count;
	return offline_export(args[0], args[1]);
}

/* ---- the device ---- */

static enum exits run_init(const struct command *cmd, char **args, int count)
{
	struct sign_pair device;
	char why[512];
	bool made;
	struct paths p;
	enum exits x = client_paths(&p);

	(void)cmd, (void)args, (void)count;
	if (!x && given.name)
		x = settings_set(&p, "device.name", given.name);
	if (!x && given.listen)
		x = settings_set(&p, "device.listen", given.listen);
	if (x)
		return x;
	if (device_load(&p, &device, &made, why, sizeof(why)))
		return client_fail(EXIT_FAILED, "%s", why);
	(void)printf("%s device %02x%02x%02x%02x, configuration %s\n",
		     made ? "made" : "this is still", device.pub.b[0], device.pub.b[1],
		     device.pub.b[2], device.pub.b[3], p.config);
	explicit_bzero(&device, sizeof(device));
	return EXIT_DONE;
}

static enum exits run_passphrase(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)args, (void)count;
	return unlock_change();
}

static enum exits run_unlock(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)args, (void)count;
	return unlock();
}

static enum exits run_lock(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)args, (void)count;
	return unlock_end();
}

static enum exits run_daemon(const struct command *cmd, char **args, int count)
{
	struct paths p;
	struct ctl c;
	enum exits x = client_paths(&p);

	(void)count;
	if (x)
		return x;
	if (strcmp(args[0], "run") == 0)
		return client_become();
	if (strcmp(args[0], "stop") == 0)
		return client_stop(&p);
	if (strcmp(args[0], "restart") == 0)
		return client_restart(&p);
	if (strcmp(args[0], "start") != 0)
		return usage(cmd);
	if (!client_connect_soon(&p, &c)) {
		ctl_close(&c);
		client_poke_all(&p);
		(void)puts("the daemon is running already");
		return EXIT_DONE;
	}
	return client_start(&p);
}

static enum exits run_config(const struct command *cmd, char **args, int count)
{
	const int wanted = strcmp(args[0], "check") == 0 ? 1
			   : strcmp(args[0], "get") == 0 ? 2
			   : strcmp(args[0], "set") == 0 ? 3
							 : 0;

	return count == wanted
		       ? settings_config(count > 1 ? args[1] : NULL, count > 2 ? args[2] : NULL)
		       : usage(cmd);
}

static enum exits run_limit(const struct command *cmd, char **args, int count)
{
	(void)cmd;
	return settings_limit(count ? args[0] : NULL, given.limits, given.json);
}

static enum exits run_pause(const struct command *cmd, char **args, int count)
{
	return settings_pause(count ? args[0] : NULL, cmd->name[0] == 'p', given.json);
}

/* ---- help ---- */

static enum exits run_help(const struct command *cmd, char **args, int count);

static enum exits run_version(const struct command *cmd, char **args, int count)
{
	(void)cmd, (void)args, (void)count;
	(void)puts("peerfs " PEERFS_VERSION);
	return EXIT_DONE;
}

static const struct command commands[] = {
	{"init", "[--name NAME] [--listen ADDRESS:PORT]",
	 "Make this device's key, and set how others see and reach it.", 0, 0, run_init},
	{"create", "NAME DIR", "Create a folder and mount it on DIR.", 2, 2, run_create},
	{"invite",
	 "NAME [--role ROLE] [--print | --out FILE | --qr] [--uses N] [--expires TIME] [--revoke]",
	 "Show a short code for a device nearby, wait for it, and ask before it is let in.\n"
	 "ROLE: reader, writer (default), admin, or helper, which stores all and can read "
	 "nothing.\n"
	 "--print, --out, --qr: instead one line that lets N devices (1) join without anybody "
	 "being\n"
	 "asked, as writers at most, within TIME: 30m, 24h (default), 7d.  Keep it secret.\n"
	 "--revoke: end all such lines that this device gave out.",
	 1, 1, run_invite},
	{"join",
	 "[CODE | INVITATION | --file FILE] [DIR] [--name NAME] [--at HOST[:PORT]] [--adopt]",
	 "Join a folder and mount it on DIR, by default its name in this directory.\n"
	 "Alone it asks for the code.  HOST: the device that invites, if it is not found.\n"
	 "--adopt: the files that are in DIR become part of the folder.",
	 0, 2, run_join},
	{"leave", "NAME [--force]",
	 "Leave a folder, and remove it from this device; not while something is only here.", 1, 1,
	 run_leave},
	{"recovery", "--print NAME | --restore [DIR] --at HOST[:PORT] [--file FILE] [--name NAME]",
	 "Print words that make their holder an admin when all admins' devices are lost;\n"
	 "or use them, with the member or helper at HOST.",
	 0, 1, run_recovery},
	{"mount", "NAME [DIR]", "Mount a folder; without DIR where it was last.", 1, 2, run_mount},
	{"umount", "DIR [--lazy]", "Unmount a folder; it goes on being served to peers.", 1, 1,
	 run_umount},
	{"status", "[PATH] [--json]",
	 "What the daemon does; or of PATH: how much of it is here, and why it last failed.", 0, 1,
	 run_status},
	{"why", "PATH... [--json]",
	 "Who wrote the newest version of PATH, who has it, and what stands in its way.", 1,
	 INT_MAX, run_nearby},
	{"holders", "PATH... [--json]", "The devices that have the contents of PATH.", 1, INT_MAX,
	 run_nearby},
	{"du", "[PATH...] [--local] [--json]",
	 "The size of all files below PATH; --local: how much of that is here.", 0, INT_MAX,
	 run_nearby},
	{"fetch", "PATH... [--json]", "Get all contents below PATH now, and wait for them.", 1,
	 INT_MAX, run_nearby},
	{"pin", "PATH... [--json]",
	 "Have all contents below PATH here, also what arrives there later.", 1, INT_MAX,
	 run_nearby},
	{"unpin", "PATH... [--json]", "Let them be evicted again.", 1, INT_MAX, run_nearby},
	{"evict", "PATH... [--json]",
	 "Give up the contents below PATH here, as far as enough keepers have them.", 1, INT_MAX,
	 run_nearby},
	{"keep", "PATH all|none [--json]",
	 "Make this device a keeper of all below PATH, on which others may count; or end that.", 2,
	 2, run_nearby},
	{"copies", "PATH N [--json]",
	 "How many keepers must have what a device evicts, in the folder of PATH.", 2, 2,
	 run_nearby},
	{"wait", "[PATH] [--pushed] [--pulled] [--copies N] [--timeout SECONDS] [--json]",
	 "Wait until a member knows of what was written here (the default); until this device "
	 "has\nwhat the others did, and what it pins and keeps; until N other keepers have it on "
	 "disk.",
	 0, 1, run_nearby},
	{"scrub", "[NAME] [--json]",
	 "Verify all contents that are stored, and heal from other devices.", 0, 1, run_nearby},
	{"limit", "[NAME] [--up|--down|--lan-up|--lan-down RATE] [--hours FROM-TO,...] [--json]",
	 "Show or set how many bytes of contents go a second, such as 500K; 0: any.", 0, 1,
	 run_limit},
	{"pause", "[NAME] [--json]", "Speak with no other device; all that is here can be used.", 0,
	 1, run_pause},
	{"resume", "[NAME] [--json]", "End that.", 0, 1, run_pause},
	{"peers", "[--json] | add HOST[:PORT]",
	 "The members of each folder and who is connected; add: look for absent ones there, too.",
	 0, 2, run_peers},
	{"devices", "[--json]", "The members of each folder, with their ids and roles.", 0, 0,
	 run_devices},
	{"role", "DEVICE reader|writer|admin [NAME] [--json]",
	 "Change what DEVICE may do in folder NAME.", 2, 3, run_seat},
	{"revoke", "DEVICE [NAME] [--json]",
	 "Shut out a device that is lost or not trusted, from folder NAME or from all,\n"
	 "and change the key.",
	 1, 2, run_seat},
	{"retire", "DEVICE [NAME] [--json]",
	 "Stop waiting for a device that will not come back, in folder NAME or in all.", 1, 2,
	 run_seat},
	{"conflicts", "[--json]", "What was changed in two places at once.", 0, 0, run_conflicts},
	{"accept", "DEVICE [NAME] [--json]",
	 "Let a mass change of DEVICE go on, in folder NAME or wherever one is held.", 1, 2,
	 run_accept},
	{"reject", "DEVICE [NAME] [--json]",
	 "Undo a mass change of DEVICE that is held, there and everywhere.", 1, 2, run_reject},
	{"resolve", "PATH... --keep mine|theirs|both|base|NAME [--all] [--json]",
	 "End the conflict of PATH on every device: keep one of its files under its name, each\n"
	 "as it is shown, or the contents that both sides had before.\n"
	 "--all: and all conflicts below PATH.",
	 1, INT_MAX, run_resolve},
	{"versions", "PATH [--json]",
	 "Contents that PATH had; of a folder: what was removed from it or moved away.", 1, 1,
	 run_versions},
	{"restore", "PATH [--at TIME] [--to DIR] [--json]",
	 "Bring back the contents before the present ones, or what was removed.\n"
	 "TIME: 2h, 3d (ago), or \"2026-11-25 14:03\"; a folder is restored with all below it.\n"
	 "DIR: put it there, in the folder or outside it, and leave PATH alone.",
	 1, 1, run_restore},
	{"fsck", "NAME [--rebuild]",
	 "Verify all that this device stores of a folder; --rebuild: make its index anew.\n"
	 "The daemon must be stopped.",
	 1, 1, run_fsck},
	{"export", "NAME DIR",
	 "Write a folder as plain files into DIR, from the store and the device's key alone.\n"
	 "The daemon must be stopped.",
	 2, 2, run_export},
	{"daemon", "start|stop|restart|run",
	 "Start or end the daemon; restart: mounts and open files go on; run: stay in the "
	 "foreground.",
	 1, 1, run_daemon},
	{"passphrase", "", "Set, change or remove the passphrase of this device's key.", 0, 0,
	 run_passphrase},
	{"unlock", "", "Give the passphrase: it holds until peerfs lock, or the machine is off.", 0,
	 0, run_unlock},
	{"lock", "", "Stop the daemon, and forget the passphrase.", 0, 0, run_lock},
	{"config", "get KEY | set KEY VALUE | check", "Read, change or check peerfs.conf(5).", 1, 3,
	 run_config},
	{"version", "", "Print the version.", 0, 0, run_version},
	{"help", "[COMMAND]", "Explain a command.", 0, 1, run_help},
};

static const struct command *command_of(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	return NULL;
}

/* Paths below a mount are bytes; all else must be UTF-8, for it goes into JSON as it is. */
static bool takes_bytes(const struct command *c)
{
	return c->run == run_status || c->run == run_umount || c->run == run_versions ||
	       c->run == run_restore || c->run == run_resolve || c->run == run_fsck ||
	       c->run == run_export || (c->run == run_nearby && strcmp(c->name, "scrub") != 0);
}

static enum exits run_help(const struct command *cmd, char **args, int count)
{
	const struct command *c = count ? command_of(args[0]) : NULL;

	(void)cmd;
	if (count && !c)
		return client_fail(EXIT_USAGE, "there is no command \"%s\": peerfs help", args[0]);
	if (c) {
		(void)printf("peerfs %s %s\n%s\n", c->name, c->usage, c->help);
		return EXIT_DONE;
	}
	(void)puts("peerfs shares a folder among your devices, without a server.\n");
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		(void)printf("  peerfs %s %s\n", commands[i].name, commands[i].usage);
	(void)puts("\nBegin with \"peerfs create NAME DIR\" here, \"peerfs invite NAME\",\n"
		   "and \"peerfs join\" on the other device.  See peerfs(1).");
	return EXIT_DONE;
}

static bool parse(int argc, char **argv)
{
	static const struct option options[] = {{"name", required_argument, NULL, 'n'},
						{"listen", required_argument, NULL, 'l'},
						{"role", required_argument, NULL, 'r'},
						{"at", required_argument, NULL, 'a'},
						{"to", required_argument, NULL, 't'},
						{"keep", required_argument, NULL, 'k'},
						{"expires", required_argument, NULL, 'e'},
						{"print", no_argument, NULL, 'p'},
						{"json", no_argument, NULL, 'j'},
						{"lazy", no_argument, NULL, 'z'},
						{"rebuild", no_argument, NULL, 'b'},
						{"all", no_argument, NULL, 'A'},
						{"uses", required_argument, NULL, 'u'},
						{"out", required_argument, NULL, 'o'},
						{"file", required_argument, NULL, 'f'},
						{"qr", no_argument, NULL, 'q'},
						{"revoke", no_argument, NULL, 'v'},
						{"adopt", no_argument, NULL, 'd'},
						{"force", no_argument, NULL, 'F'},
						{"restore", no_argument, NULL, 'R'},
						{"local", no_argument, NULL, 'L'},
						{"pushed", no_argument, NULL, 'P'},
						{"pulled", no_argument, NULL, 'Q'},
						{"copies", required_argument, NULL, 'c'},
						{"timeout", required_argument, NULL, 'T'},
						{"up", required_argument, NULL, 'U'},
						{"down", required_argument, NULL, 'D'},
						{"lan-up", required_argument, NULL, 'V'},
						{"lan-down", required_argument, NULL, 'E'},
						{"hours", required_argument, NULL, 'H'},
						{"help", no_argument, NULL, 'h'},
						{NULL, 0, NULL, 0}};
	const char **const texts[128] = {['n'] = &given.name,
					 ['l'] = &given.listen,
					 ['r'] = &given.role,
					 ['a'] = &given.at,
					 ['t'] = &given.to,
					 ['k'] = &given.keep,
					 ['e'] = &given.expires,
					 ['u'] = &given.uses,
					 ['o'] = &given.out,
					 ['f'] = &given.file,
					 ['c'] = &given.nearby.copies,
					 ['T'] = &given.nearby.timeout,
					 ['U'] = &given.limits[LIMIT_UP],
					 ['D'] = &given.limits[LIMIT_DOWN],
					 ['V'] = &given.limits[LIMIT_LAN_UP],
					 ['E'] = &given.limits[LIMIT_LAN_DOWN],
					 ['H'] = &given.limits[LIMIT_HOURS]};
	bool *const flags[128] = {['p'] = &given.print,        ['j'] = &given.json,
				  ['z'] = &given.lazy,         ['b'] = &given.rebuild,
				  ['A'] = &given.all,          ['q'] = &given.qr,
				  ['v'] = &given.revoke,       ['d'] = &given.adopt,
				  ['F'] = &given.force,        ['R'] = &given.restore,
				  ['L'] = &given.nearby.local, ['P'] = &given.nearby.pushed,
				  ['Q'] = &given.nearby.pulled};
	int o;

	while ((o = getopt_long(argc, argv, "h", options, NULL)) != -1) {
		if (texts[o])
			*texts[o] = optarg;
		else if (flags[o])
			*flags[o] = true;
		else
			return false;
	}
	return true;
}

int main(int argc, char **argv)
{
	rand_init();
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); /* keys pass through here */
	if (argc < 2 || strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0) {
		(void)run_help(NULL, NULL, 0);
		return argc < 2 ? EXIT_USAGE : EXIT_DONE;
	}
	if (strcmp(argv[1], "--version") == 0)
		return (int)run_version(NULL, NULL, 0);
	if (strncmp(argv[1], SOURCE, strlen(SOURCE)) == 0)
		return (int)for_mount(argc, argv);
	const struct command *c = command_of(argv[1]);

	if (!c)
		return (int)client_fail(EXIT_USAGE, "there is no command \"%s\": peerfs help",
					argv[1]);
	for (int i = 2; i < argc; i++)
		if (strcmp(argv[i], "--help") == 0)
			return (int)run_help(NULL, &argv[1], 1);
	if (!parse(argc - 1, argv + 1))
		return (int)usage(c);
	int count = argc - 1 - optind;

	if (count < c->least || count > c->most)
		return (int)usage(c);
	for (int i = 2; i < argc; i++)
		if (!takes_bytes(c) && !client_is_utf8(argv[i]))
			return (int)client_fail(EXIT_USAGE, "\"%s\" is not UTF-8", argv[i]);
	report_level(REPORT_WARN);
	return (int)c->run(c, argv + 1 + optind, count);
}
