// SPDX-License-Identifier: MIT
/* mounting.c - mount a folder */
#include "cli/mounting.h"
#include "front/mount.h"
#include "prog/point.h"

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

enum exits mounting_change(const char *dir, const char *options)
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
enum exits mounting_mount(char **args, int count, const char *options)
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
		x = mounting_change(want, options);
	json_decref(f);
	ctl_close(&c);
	return x;
}
