// SPDX-License-Identifier: MIT
/* check_daemon.c - check the configuration, the daemon and autostart */
#include "cli/doctor/check_daemon.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/health/run_notes.h"
#include "cli/mounts/account.h"
#include "cli/mounts/autostart.h"
#include "cli/mounts/system_unit.h"
#include "mount/letgo.h"
#include "os/field.h"
#include <glob.h>
#include <libgen.h>
#include <unistd.h>

void check_daemon_setup(struct check *c)
{
	const struct inputs *in = c->inputs;

	check_ok(c, "the configuration is valid");
	if (in->conf_error[0]) {
		json_t *p = problem_add(c->problems, PROBLEM_CONFIGURATION, "%s", in->conf_error);

		problem_explain(p, "The daemon cannot start until this is corrected.");
		problem_fix(p, "Correct the file, then check it with", "peerfs config check");
	}
	if (json_array_size(in->folders) || in->conf_error[0])
		return;
	json_t *p =
		problem_add(c->problems, PROBLEM_NO_FOLDERS, "this computer has no folders yet");

	problem_fix(p, "To share a directory", "peerfs create DIR");
	problem_fix(p, "To join a folder", "peerfs join CODE");
}

static void report_absence(struct check *c)
{
	const struct paths *p = &c->inputs->paths;
	const long process = letgo_process(p);
	char unit[SYSTEM_UNIT_MAX];
	json_t *problem =
		process ? problem_add(c->problems, PROBLEM_DAEMON_HANGS, CLIENT_HANGS, process)
			: problem_add(c->problems, PROBLEM_NO_DAEMON, CLIENT_NO_DAEMON);

	if (process) {
		problem_explain(problem, CLIENT_MAY_BE_STARTING, p->data);
		/* "peerfs daemon stop" would wait for an answer too. */
		problem_fix(problem, "If it does not recover, end it", "kill -KILL %ld", process);
	}
	if (system_unit_enabled(unit))
		problem_fix(problem, process ? "Then run as root" : "Run as root",
			    "systemctl restart %s", output_quote(unit));
	else
		problem_fix(problem, process ? "Then run" : "Run", "peerfs daemon start");
}

void check_daemon_running(struct check *c)
{
	const struct inputs *in = c->inputs;

	if (!in->status && !in->daemon_hangs && !json_array_size(in->folders)) {
		check_ok(c, "the daemon starts when you create or join a folder");
		return;
	}
	if (!in->status) {
		report_absence(c);
		return;
	}
	check_ok(c, "the daemon is running: version %s, process %llu",
		 field_text(in->status, "version"),
		 (unsigned long long)field_number(in->status, "pid"));
	run_notes_add(c->problems, in->status);
	if (client_is_other_version(in->status))
		problem_fix(problem_add(c->problems, PROBLEM_DAEMON_VERSION,
					"the daemon is another version than this command"),
			    "Run", "peerfs daemon restart");
}

/* No command adds what the kernel lacks, so this reports no problem. */
void check_daemon_sandbox(struct check *c)
{
	static const char *const protections[][2] = {
		{"files", "files (needs Landlock)"},
		{"calls", "system calls (needs seccomp)"},
		{"abstract_sockets", "abstract Unix sockets (needs Landlock in Linux 6.12)"},
		{"path_sockets",
		 "socket files such as the session bus (needs Landlock in Linux 7.1)"},
	};
	const json_t *sandbox = json_object_get(c->inputs->status, "sandbox");
	char text[256] = "the sandbox does not restrict";
	size_t missing = 0;

	for (size_t i = 0; sandbox && i < ARRAY_LEN(protections); i++)
		if (!field_flag(sandbox, protections[i][0]))
			(void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s %s",
				       missing++ ? "," : "", protections[i][1]);
	if (missing == ARRAY_LEN(protections) && c->inputs->conf.confine == CONF_NO)
		check_skip(c, "the sandbox is off, because device.confine is no");
	else if (missing)
		check_skip(c, text);
}

/* ---- autostart ---- */

static json_t *report_outside(struct check *c, const char *unit)
{
	json_t *p = problem_add(c->problems, PROBLEM_OUTSIDE_UNIT,
				"the daemon was not started by the unit %s", unit);

	problem_explain(p, "If it crashes, systemd does not start it again.");
	return p;
}

static void report_conflict(struct check *c, const char *unit)
{
	json_t *p = problem_add(c->problems, PROBLEM_UNIT_BROKEN,
				"autostart conflicts with the system unit %s", unit);

	problem_explain(p,
			"The one that starts second fails, so peerfs may stop when you log out.");
	problem_fix(p, "Run", "peerfs autostart off");
	problem_fix(p, "Then run as root", "systemctl start %s", output_quote(unit));
}

static void report_failure(struct check *c, const char *unit)
{
	json_t *p = problem_add(c->problems, PROBLEM_UNIT_BROKEN, "the system unit %s has failed",
				unit);

	problem_fix(p, "To see why, run as root", "journalctl -u %s", output_quote(unit));
	problem_fix(p, "Then run as root", "systemctl restart %s", output_quote(unit));
}

static void check_system_unit(struct check *c, const char *unit)
{
	const json_t *status = c->inputs->status;

	check_ok(c, "the system unit %s starts peerfs at boot", unit);
	if (system_unit_has_failed(unit))
		report_failure(c, unit);
	if (!status || field_flag(status, "systemd"))
		return;
	json_t *p = report_outside(c, unit);
	const bool takes_over = strcmp(unit, SYSTEM_UNIT_HELPER) != 0;

	if (!takes_over)
		problem_fix(p, "Run", "peerfs daemon stop");
	problem_fix(p, takes_over ? "Run as root" : "Then run as root", "systemctl start %s",
		    output_quote(unit));
}

static void report_harmful_lingering(struct check *c)
{
	json_t *p = problem_add(c->problems, PROBLEM_UNIT_BROKEN, LINGERING_HARM);

	problem_explain(p, "systemd looks for your units at boot, and not again at login.");
	problem_fix(p, "Run", "loginctl disable-linger %s", account_name());
	if (!c->inputs->status)
		problem_fix(p, "Then run", "peerfs daemon start");
}

static void check_user_unit(struct check *c, const struct autostart_state *state)
{
	const json_t *status = c->inputs->status;
	json_t *p;

	if (state->lingering == LINGERING_HARMS)
		report_harmful_lingering(c);
	else
		check_ok(c, "autostart is on: peerfs starts %s",
			 state->lingering == LINGERING_WORKS ? "at boot" : "when you log in");
	if (state->program[0] && access(state->program, X_OK) < 0) {
		p = problem_add(c->problems, PROBLEM_UNIT_BROKEN,
				"autostart cannot work: its unit runs %s, which is missing",
				state->program);
		problem_fix(p, "Run", "peerfs autostart on");
	} else if (state->failed) {
		p = problem_add(c->problems, PROBLEM_UNIT_BROKEN,
				"autostart is on, but its unit has failed");
		problem_fix(p, "To see why", "journalctl --user -u peerfs");
		problem_fix(p, "Then run", "peerfs autostart on");
	} else if (status && !field_flag(status, "systemd")) {
		problem_fix(report_outside(c, "peerfs"), "Run", "peerfs autostart on");
	}
	if (state->lingering != LINGERING_AVAILABLE || !autostart_serves_others(c->inputs->folders))
		return;
	p = problem_add(c->problems, PROBLEM_NO_LINGERING,
			"other computers rely on this one, but peerfs stops when you log out");
	problem_fix(p, "To keep it running", "loginctl enable-linger %s", account_name());
}

#define SLEEP_UNIT "peerfs-sleep.service"
#define SLEEP_WANTS "/systemd/system/sleep.target.wants"

/* An installation in a home directory has the unit in a place where systemd does not look. */
static void check_sleep_unit(struct check *c)
{
	auto_free char *self = realpath("/proc/self/exe", NULL);
	char unit[PATHS_MAX];
	glob_t links = {0};
	const bool is_enabled =
		glob("{/etc,/lib,/usr/lib,/usr/local/lib}" SLEEP_WANTS "/" SLEEP_UNIT, GLOB_BRACE,
		     NULL, &links) == 0;

	globfree(&links);
	if (is_enabled || !self)
		return;
	(void)snprintf(unit, sizeof(unit), "%s/lib/systemd/system/" SLEEP_UNIT,
		       dirname(dirname(self)));
	if (access(unit, F_OK) < 0)
		return;
	json_t *p = problem_add(c->problems, PROBLEM_NO_SLEEP_UNIT,
				"the system unit " SLEEP_UNIT " is not installed");

	problem_explain(p, "A program that waits for a download can prevent a suspend.");
	problem_fix(p, "Run as root",
		    "cp %s /etc/systemd/system && systemctl add-wants sleep.target " SLEEP_UNIT,
		    output_quote(unit));
}

void check_daemon_autostart(struct check *c)
{
	static struct autostart_state state; /* too large for the stack */
	char unit[SYSTEM_UNIT_MAX];
	const bool has_systemd = access("/run/systemd/system", F_OK) == 0;

	if (has_systemd) {
		autostart_query(&c->inputs->paths, &state);
		check_sleep_unit(c);
	}
	if (system_unit_enabled(unit)) {
		if (state.on)
			report_conflict(c, unit);
		else
			check_system_unit(c, unit);
		return;
	}
	if (!has_systemd) {
		check_skip(c, "autostart needs systemd. After a boot, run: peerfs daemon start");
		return;
	}
	if (state.on) {
		check_user_unit(c, &state);
		return;
	}
	if (state.taken) {
		check_skip(c, "autostart is used by a computer with another PEERFS_HOME");
		return;
	}
	json_t *p = problem_add(c->problems, PROBLEM_AUTOSTART_OFF, "autostart is off");

	problem_explain(p, "After a reboot, nothing is mounted or synced until the daemon starts.");
	if (!state.has_manager && system_unit_name(unit))
		problem_fix(p, "To start it at boot, run as root", "systemctl enable --now %s",
			    output_quote(unit));
	else
		problem_fix(p, state.has_manager ? "Run" : "Log in as this user, then run",
			    "peerfs autostart on");
}
