// SPDX-License-Identifier: MIT
/* unit_file.c - the text of peerfs.service for this installation and this device */
#include "cli/mounts/unit_file.h"
#include "cli/client/client.h"
#include "os/fdio.h"
#include "os/program.h"
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <sys/stat.h>

#define UNIT_BYTES_MAX 65536
#define GENERATED                                                                                  \
	"# Written by \"peerfs autostart on\". For changes: systemctl --user edit peerfs\n"

/* The lines of peerfs.service.in. */
static const char *const template[] = {
#include "peerfs.service.inc"
	NULL};

static const char *const notify_template[] = {
	"[Unit]",
	"Description=peerfs: desktop notifications",
	"PartOf=peerfs.service",
	"[Service]",
	"ExecStart=\"@bindir@/peerfs\" events --notify",
	"StandardOutput=null",
	"StandardError=journal",
	"[Install]",
	"WantedBy=peerfs.service",
	NULL,
};

static const char *const device_variables[] = {"PEERFS_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME",
					       "HOME"};

static void config_directory(const struct paths *p, char ret[PATHS_MAX])
{
	(void)snprintf(ret, PATHS_MAX, "%.*s", (int)(strrchr(p->config, '/') - p->config),
		       p->config);
}

void unit_file_path(const struct paths *p, char ret[PATHS_MAX])
{
	config_directory(p, ret);
	(void)snprintf(ret + strlen(ret), PATHS_MAX - strlen(ret), "/" UNIT_NAME);
}

/* Return the value of a variable that selects the device, unless systemd sets the same. */
static const char *special_value(const char *variable)
{
	const struct passwd *user = getpwuid(geteuid());
	const char *value = getenv(variable);

	if (!value || value[0] != '/')
		return NULL;
	return strcmp(variable, "HOME") == 0 && user && strcmp(value, user->pw_dir) == 0 ? NULL
											 : value;
}

static enum exits check_value(const char *value)
{
	bool plain = client_is_utf8(value) && !strpbrk(value, "\"'\\%$");

	for (const char *at = value; *at; at++)
		plain = plain && (unsigned char)*at >= ' ';
	if (plain)
		return EXIT_DONE;
	return client_fail(EXIT_USAGE,
			   "cannot turn autostart on: the path %s contains a character that is "
			   "special to systemd",
			   value);
}

static enum exits find_directory_of(const char *program, char ret[PATH_MAX])
{
	char path[PATHS_MAX];

	if (!program_find(program, path) || !realpath(dirname(path), ret))
		return client_fail(EXIT_FAILED, "cannot find %s. Check that it is installed.",
				   program);
	return check_value(ret);
}

static void print_line(FILE *to, const char *line, const char *bindir, const char *sbindir)
{
	const char *bin = strstr(line, "@bindir@"), *sbin = strstr(line, "@sbindir@");
	const char *token = bin ? bin : sbin;

	if (token)
		(void)fprintf(to, "%.*s%s%s\n", (int)(token - line), line, bin ? bindir : sbindir,
			      strchr(token + 1, '@') + 1);
	else
		(void)fprintf(to, "%s\n", line);
}

static enum exits print_environment(FILE *to)
{
	for (size_t i = 0; i < ARRAY_LEN(device_variables); i++) {
		const char *value = special_value(device_variables[i]);

		if (value && check_value(value))
			return EXIT_USAGE;
		if (value)
			(void)fprintf(to, "Environment=\"%s=%s\"\n", device_variables[i], value);
	}
	return EXIT_DONE;
}

static enum exits print_unit(FILE *to, const char *const *lines)
{
	static char bindir[PATH_MAX], sbindir[PATH_MAX];
	enum exits x = find_directory_of("peerfs", bindir);

	if (!x)
		x = find_directory_of("peerfsd", sbindir);
	(void)fputs(GENERATED, to);
	for (size_t i = 0; !x && lines[i]; i++) {
		print_line(to, lines[i], bindir, sbindir);
		if (strcmp(lines[i], "[Service]") == 0)
			x = print_environment(to);
	}
	return x;
}

/* Return the text of a file, to be freed, or NULL. */
static char *read_unit(const char *path)
{
	char *text;
	size_t len;

	return !path[0] || fdio_slurp(AT_FDCWD, path, UNIT_BYTES_MAX, &text, &len) ? NULL : text;
}

static enum exits write_unit(const struct paths *p, const char *name, const char *text)
{
	char path[PATHS_MAX];

	config_directory(p, path);
	auto_fd dir = paths_make(path) ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const enum err e =
		dir < 0 ? fdio_errno(errno) : fdio_replace(dir, name, bytes_text(text), 0644);

	if (e)
		return client_fail(EXIT_FAILED, "cannot write %s/%s: %s", path, name, err_text(e));
	return EXIT_DONE;
}

static enum exits provide(const struct paths *p, const char *name, const char *const *lines,
			  const char *installed, bool *written)
{
	char *text = NULL;
	size_t len;
	FILE *stream = open_memstream(&text, &len);

	if (!stream)
		return client_fail(EXIT_FAILED, "out of memory");
	enum exits x = print_unit(stream, lines);

	if (fclose(stream) != 0 && !x)
		x = client_fail(EXIT_FAILED, "out of memory");
	char *existing = x ? NULL : read_unit(installed);

	*written = !x && !(existing && strcmp(existing, text + strlen(GENERATED)) == 0);
	if (*written)
		x = write_unit(p, name, text);
	free(existing);
	free(text);
	return x;
}

enum exits unit_file_provide(const struct paths *p, const char *installed, bool *written)
{
	return provide(p, UNIT_NAME, template, installed, written);
}

void unit_file_notify_path(const struct paths *p, char ret[PATHS_MAX])
{
	config_directory(p, ret);
	(void)snprintf(ret + strlen(ret), PATHS_MAX - strlen(ret), "/" UNIT_NOTIFY);
}

enum exits unit_file_write_notify(const struct paths *p)
{
	bool written;

	return provide(p, UNIT_NOTIFY, notify_template, "", &written);
}

bool unit_file_serves(const struct paths *p, const char *path)
{
	struct stat given, own;
	char own_path[PATHS_MAX];

	unit_file_path(p, own_path);
	if (stat(path, &given) == 0 && stat(own_path, &own) == 0 && given.st_dev == own.st_dev &&
	    given.st_ino == own.st_ino)
		return true;
	/* A unit that was not generated runs the user's usual device. */
	char *text = read_unit(path);
	const bool usual = text && !bytes_prefix(bytes_text(text), bytes_text(GENERATED));

	free(text);
	return usual && unit_file_is_usual_device();
}

bool unit_file_is_usual_device(void)
{
	return !special_value("PEERFS_HOME") && !special_value("HOME");
}

void unit_file_program(const char *path, char ret[PATHS_MAX])
{
	static const char key[] = "\nExecStart=\"";
	char *text = read_unit(path);
	const char *line = text ? strstr(text, key) : NULL;
	const char *program = line ? line + strlen(key) : "";

	(void)snprintf(ret, PATHS_MAX, "%.*s", (int)strcspn(program, "\"\n"), program);
	free(text);
}
