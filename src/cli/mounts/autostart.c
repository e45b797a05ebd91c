// SPDX-License-Identifier: MIT
/* autostart.c - run the daemon from the systemd user unit peerfs.service */
#include "cli/mounts/autostart.h"
#include "cli/client/client.h"
#include "cli/client/delegate.h"
#include "cli/companions/supervisor.h"
#include "cli/mounts/account.h"
#include "cli/mounts/system_unit.h"
#include "cli/mounts/systemctl.h"
#include "cli/mounts/unit_file.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "config/device.h"
#include "os/field.h"
#include "os/program.h"
#include <unistd.h>

struct unit {
	bool enabled;
	bool ours; /* it runs this device */
	struct systemctl_output file; /* its path, or why systemd cannot be asked */
};

static bool query_unit(const struct paths *p, struct unit *ret)
{
	struct systemctl_output state;

	ret->enabled = ret->ours = false;
	if (!systemctl(&ret->file, "show", "--value", "--property=FragmentPath", UNIT_NAME,
		       (char *)NULL))
		return false;
	ret->enabled = systemctl(&state, "is-enabled", UNIT_NAME, (char *)NULL);
	ret->ours = unit_file_serves(p, ret->file.text);
	return true;
}

static bool is_on(const struct paths *p)
{
	const char *device = getenv("PEERFS_HOME");
	char path[PATHS_MAX];
	struct unit unit;

	unit_file_path(p, path);
	if (device && device[0] && access(path, F_OK) < 0)
		return false; /* no other unit file can run this device */
	return query_unit(p, &unit) && unit.enabled && unit.ours;
}

static bool runs_in_unit(const struct paths *p)
{
	json_auto_t *status = client_status(p);
	const json_int_t pid = json_integer_value(json_object_get(status, "pid"));
	struct systemctl_output main;

	return pid &&
	       systemctl(&main, "show", "--value", "--property=MainPID", UNIT_NAME, (char *)NULL) &&
	       strtoll(main.text, NULL, 10) == pid;
}

static bool start_unit(const struct paths *p)
{
	struct systemctl_output output;

	/* The unit's start limit is meant for crashes, but it counts every start. */
	(void)systemctl(&output, "reset-failed", UNIT_NAME, (char *)NULL);
	if (systemctl(&output, "start", UNIT_NAME, (char *)NULL))
		return runs_in_unit(p);
	(void)systemctl(&output, "stop", UNIT_NAME, (char *)NULL); /* or it would keep trying */
	return false;
}

bool autostart_start_unit(const struct paths *p)
{
	return is_on(p) && start_unit(p);
}

static bool is_taken(const struct unit *unit)
{
	return unit->enabled && !unit->ours && access(unit->file.text, F_OK) == 0;
}

void autostart_query(const struct paths *p, struct autostart_state *ret)
{
	struct systemctl_output output;
	struct unit unit;

	ret->has_manager = query_unit(p, &unit);
	ret->on = unit.enabled && unit.ours;
	ret->taken = is_taken(&unit);
	ret->failed = ret->on && systemctl(&output, "is-failed", UNIT_NAME, (char *)NULL);
	ret->lingering = lingering_query();
	unit_file_program(ret->on ? unit.file.text : "", ret->program);
}

static void explain_start(enum lingering lingering)
{
	if (lingering == LINGERING_WORKS) {
		output_say("autostart is on: peerfs starts at boot, because lingering is enabled");
		return;
	}
	output_say("autostart is on: peerfs starts when you log in and stops when you log out");
	if (lingering == LINGERING_AVAILABLE)
		output_say("To start it at boot and keep it running, enable lingering. Run: "
			   "loginctl enable-linger %s",
			   account_name());
}

static void explain_on(const struct paths *p, bool is_planned)
{
	const enum lingering lingering = lingering_query();

	output_set("autostart", json_true());
	output_set("lingering",
		   json_boolean(lingering == LINGERING_WORKS || lingering == LINGERING_HARMS));
	if (lingering == LINGERING_HARMS)
		output_warn(LINGERING_HARM ". Run: loginctl disable-linger %s", account_name());
	else if (!is_planned)
		explain_start(lingering);
	if (device_has_passphrase(p))
		output_say("This computer's key has a passphrase. After each boot, run: peerfs "
			   "unlock");
}

void autostart_show(const struct paths *p)
{
	char unit[SYSTEM_UNIT_MAX];

	if (is_on(p)) {
		explain_on(p, false);
		return;
	}
	output_set("autostart", json_false());
	if (system_unit_enabled(unit)) {
		output_set_text("system_unit", unit);
		output_say("autostart is not needed: the system unit %s starts peerfs at boot",
			   unit);
		return;
	}
	struct unit user_unit;

	if (query_unit(p, &user_unit) && !is_taken(&user_unit))
		output_set("available", json_true());
	output_say("autostart is off. To start peerfs at every login, run: peerfs autostart on");
}

static enum exits install_unit(const struct paths *p, const struct unit *unit)
{
	struct systemctl_output output;
	char path[PATHS_MAX];
	bool written;
	const enum exits x = unit_file_provide(p, unit->file.text, &written);

	if (x)
		return x;
	unit_file_path(p, path);
	if (!systemctl(&output, "enable", "--quiet", "--force", written ? path : UNIT_NAME,
		       (char *)NULL))
		return client_fail(EXIT_FAILED, "cannot enable " UNIT_NAME ": %s", output.text);
	return EXIT_DONE;
}

static bool is_locked(const struct paths *p)
{
	char why[PATHS_MAX + 256];
	struct sign_pair key;
	bool made;
	const bool locked = device_has_passphrase(p) &&
			    device_load(p, &key, &made, why, sizeof(why)) == ERR_AGAIN;

	explicit_bzero(&key, sizeof(key));
	return locked;
}

static bool is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value && value[0];
}

/* Start notifications in a desktop session.  Returns true if they are on. */
static bool enable_notifications(const struct paths *p, bool is_planned)
{
	struct systemctl_output output;
	char path[PATHS_MAX];

	if (!is_set("XDG_CURRENT_DESKTOP") && !is_set("WAYLAND_DISPLAY") &&
	    (!is_set("DISPLAY") || is_set("SSH_CONNECTION")))
		return false;
	if (!program_find("notify-send", path)) {
		output_say("For desktop notifications, install notify-send (Debian: "
			   "libnotify-bin). Then run: peerfs autostart on");
		return false;
	}
	unit_file_notify_path(p, path);
	if (unit_file_write_notify(p))
		return false;
	if (!systemctl(&output, "enable", "--now", "--force", path, (char *)NULL)) {
		output_warn("cannot enable " UNIT_NOTIFY ": %s", output.text);
		return false;
	}
	if (is_planned)
		return true;
	output_say("Desktop notifications are on. To turn them off, run: systemctl --user disable "
		   "--now peerfs-notify");
	return true;
}

static void disable_notifications(const struct paths *p, const struct unit *unit)
{
	struct systemctl_output output;
	char path[PATHS_MAX];

	unit_file_notify_path(p, path);
	if (access(path, F_OK) == 0 && !is_taken(unit)) {
		(void)systemctl(&output, "stop", UNIT_NOTIFY, (char *)NULL);
		(void)systemctl(&output, "disable", UNIT_NOTIFY, (char *)NULL);
	}
	(void)unlink(path);
}

bool autostart_serves_others(const json_t *folders)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(folders, i, folder)
	{
		if (field_flag(folder, "keeps") || field_is(folder, "role", "helper"))
			return true;
	}
	return false;
}

static bool ask_about_lingering(const struct paths *p)
{
	if (!confirm_is_possible() || output_is_json())
		return false;
	json_auto_t *status = client_status(p);

	if (!autostart_serves_others(json_object_get(status, "folders")))
		return false;
	return confirm_or(true,
			  "Other computers rely on this one. Run peerfs without a login too?");
}

static void enable_lingering(const struct paths *p, enum autostart_start start)
{
	const char *argv[] = {"loginctl", "--no-ask-password", "enable-linger", account_name(),
			      NULL};
	char said[256];

	if (start == AUTOSTART_AT_LOGIN || lingering_query() != LINGERING_AVAILABLE)
		return;
	/* A plan has decided already, and may not have made this device a keeper yet. */
	if (start == AUTOSTART_ASK && !ask_about_lingering(p))
		return;
	if (program_run(argv, NULL, NULL, said, sizeof(said)) != 0)
		output_warn(
			"cannot run without a login: %s. Run as root: loginctl enable-linger %s",
			said, account_name());
}

static bool has_booted_with_systemd(void)
{
	return access("/run/systemd/system", F_OK) == 0;
}

static enum exits fail_without_manager(const struct unit *unit)
{
	if (!has_booted_with_systemd())
		return client_fail(
			EXIT_FAILED,
			"cannot turn autostart on: this computer does not run systemd. After "
			"each boot, run: peerfs daemon start");
	return client_fail(
		EXIT_FAILED,
		"cannot turn autostart on: no systemd user manager answers (%s). Log in as "
		"this user and try again, or run as root: systemctl enable --now peerfs@%s",
		unit->file.text, account_name());
}

enum exits autostart_enable(const struct paths *p)
{
	return autostart_enable_as(p, AUTOSTART_ASK);
}

enum exits autostart_enable_as(const struct paths *p, enum autostart_start start)
{
	struct unit unit;

	if (!query_unit(p, &unit))
		return fail_without_manager(&unit);
	if (is_taken(&unit))
		return client_fail(EXIT_REFUSED,
				   "cannot turn autostart on: %s already starts a computer with "
				   "another PEERFS_HOME or configuration directory. First run for "
				   "that computer: peerfs autostart off",
				   unit.file.text);
	enum exits x = install_unit(p, &unit);

	if (x)
		return x;
	if (!is_locked(p) && !start_unit(p))
		return client_fail(
			EXIT_PARTLY,
			"autostart is on, but " UNIT_NAME
			" did not start this computer's daemon. Run: journalctl --user -u peerfs");
	enable_lingering(p, start);
	const bool is_planned = start != AUTOSTART_ASK; /* The plan has explained it. */

	explain_on(p, is_planned);
	output_set("notifications", json_boolean(enable_notifications(p, is_planned)));
	return EXIT_DONE;
}

static enum exits remove_unit(const struct paths *p)
{
	struct systemctl_output output;

	if (runs_in_unit(p)) {
		const enum exits x = client_start(p, true);

		if (x)
			return x;
		client_poke_all(p);
		supervisor_start(p);
	}
	if (!systemctl(&output, "disable", "--quiet", UNIT_NAME, (char *)NULL))
		return client_fail(EXIT_FAILED, "cannot disable " UNIT_NAME ": %s", output.text);
	return EXIT_DONE;
}

/* Return false if autostart is known to be off without asking the user's service manager. */
static bool may_be_on(const char *unit_path)
{
	return has_booted_with_systemd() || access(unit_path, F_OK) == 0;
}

enum exits autostart_disable(const struct paths *p)
{
	char path[PATHS_MAX];
	struct unit unit;

	unit_file_path(p, path);
	if (!query_unit(p, &unit) && may_be_on(path))
		return client_fail(EXIT_FAILED,
				   "cannot turn autostart off: no systemd user manager answers "
				   "(%s). Log in as this user and try again.",
				   unit.file.text);
	const enum exits x = unit.ours ? remove_unit(p) : EXIT_DONE;

	if (x)
		return x;
	disable_notifications(p, &unit);
	(void)unlink(path);
	output_set("autostart", json_false());
	output_say("autostart is off. After the next boot, run: peerfs daemon start");
	return EXIT_DONE;
}
