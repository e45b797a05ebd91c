// SPDX-License-Identifier: MIT
/* setup.c - the choices of create and join that make a folder safe: a full copy, and autostart */
#include "cli/members/setup.h"
#include "base/format.h"
#include "base/text.h"
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/client/settings.h"
#include "cli/members/full_copy.h"
#include "cli/mounts/autostart.h"
#include "cli/mounts/system_unit.h"
#include "cli/status/firewall.h"
#include "cli/status/reach.h"
#include "cli/term/audience.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "config/conf.h"
#include "os/addresses.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/machine.h"
#include "store/aside.h"
#include <assert.h>
#include <poll.h>

#define STALL_USEC 20000000
#define ROUTER_POLL_MS 200

static struct paths paths; /* too large for the stack */

static bool connect_daemon(struct ctl *ret)
{
	return !client_paths(&paths) && !client_connect(&paths, false, ret);
}

/* Replace each run of characters that a folder's name cannot have by a dash. */
static void propose_name(struct bytes rest, char ret[CONF_FOLDER_NAME_MAX + 1])
{
	bool has_gap = false;

	ret[0] = 0;
	while (rest.len) {
		char longer[CONF_FOLDER_NAME_MAX + 8];
		uint32_t unused;
		const size_t char_len = text_next_char(rest, &unused),
			     len = MAX(char_len, (size_t)1);

		if (snprintf(longer, sizeof(longer), "%s%s%.*s", ret, has_gap && ret[0] ? "-" : "",
			     (int)len, (const char *)rest.at) > CONF_FOLDER_NAME_MAX)
			return;
		has_gap = !conf_folder_name_ok(longer);
		if (!has_gap)
			memcpy(ret, longer, strlen(longer) + 1);
		rest = text_after(rest, len);
	}
}

bool setup_correct_name(const char *typed, char ret[CONF_FOLDER_NAME_MAX + 1])
{
	if (conf_folder_name_ok(typed))
		return false;
	propose_name(bytes_text(typed), ret);
	assert(!ret[0] || conf_folder_name_ok(ret));
	return ret[0] != 0;
}

static uint64_t folder_number(struct ctl *c, const struct setup *s, const char *key)
{
	json_auto_t *folder = client_peek(c, "folder", json_pack("{s:s}", "name", s->folder));
	const uint64_t number = field_number(folder, key);

	return number;
}

static uint64_t absent_bytes(struct ctl *c, const struct setup *s)
{
	json_auto_t *survey = client_peek(c, "survey", json_pack("{s:s}", "path", s->dir));
	const uint64_t bytes = full_copy_absent(survey);

	return bytes;
}

bool setup_note_old_store(const char *name)
{
	json_auto_t *folder = peek_folder(name);
	struct aside_path ignored;

	if (!folder)
		return false;
	if (aside_find_ignored(field_text(folder, "store"), &ignored))
		output_say(
			"the old computer's ignored files stay in %s. Only its key can read them.",
			ignored.text);
	return field_flag(folder, "keeps");
}

uint64_t setup_pending_bytes(const struct disk *disk, const char *except)
{
	json_auto_t *status = peek_status();
	const json_t *folders = json_object_get(status, "folders");
	uint64_t sum = 0;

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);
		const char *name = field_text(folder, "name");
		struct disk other;

		if (!field_flag(folder, "keeps") || strcmp(name, except) == 0)
			continue;
		if (json_object_get(folder, "bucket")) /* The contents do not stay on the disk. */
			continue;
		disk_find(field_text(folder, "store"), &other);
		if (other.space != disk->space)
			continue;
		json_auto_t *survey = peek_daemon("survey", json_pack("{s:s}", "path", name));

		sum += MIN(full_copy_absent(survey), INT64_MAX - sum);
	}
	return sum;
}

/* Describe a full copy of the surveyed files.  folder is the status of their folder. */
static struct full_copy measure_copy(const json_t *folder, const json_t *survey)
{
	struct disk disk;

	disk_find(field_text(folder, "store"), &disk);
	return (struct full_copy){.bytes = full_copy_absent(survey),
				  .planned_bytes =
					  setup_pending_bytes(&disk, field_text(folder, "name")),
				  .free_bytes = field_number(folder, "store_free"),
				  .disk_bytes = disk.total_bytes,
				  .keepers = full_copy_confirmed(survey)};
}

bool setup_copy_fits(const char *name)
{
	struct ctl c;

	if (!connect_daemon(&c))
		return false;
	const enum exits x = catch_up(&c, name);
	json_auto_t *survey = client_peek(&c, "survey", json_pack("{s:s}", "path", name));
	json_auto_t *folder = peek_folder(name);
	const struct full_copy copy = measure_copy(folder, survey);

	ctl_close(&c);
	return !x && full_copy_is_proposed(&copy);
}

static bool ask_to_keep(const struct full_copy *copy)
{
	char planned[128] = "";

	if (copy->planned_bytes)
		(void)snprintf(planned, sizeof(planned), " Other folders still need %s.",
			       format_bytes(copy->planned_bytes).text);
	return confirm_or(full_copy_is_proposed(copy),
			  "Keep a full copy on this computer? It needs %s, and %s are free.%s",
			  format_bytes(copy->bytes).text, format_bytes(copy->free_bytes).text,
			  planned);
}

enum exits setup_confirm_keep(const char *path)
{
	json_auto_t *survey = NULL;

	if (!confirm_is_typed())
		return EXIT_DONE;
	const enum exits x =
		client_once(false, "survey", client_path(json_object(), "path", path), &survey);

	if (x)
		return x;
	json_auto_t *folder = peek_folder(field_text(survey, "folder"));

	if (json_object_get(folder, "bucket")) /* The contents do not stay on the disk. */
		return EXIT_DONE;
	const struct full_copy copy = measure_copy(folder, survey);

	if (full_copy_is_proposed(&copy) || ask_to_keep(&copy))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "cancelled; nothing was changed");
}

bool setup_can_open_port(void)
{
	char why[CONF_WHY], address[NETS_ADDR_TEXT];
	union nets_addr gateway, own;
	struct conf_setting setting;
	struct conf conf = {0};

	if (machine_has_battery()) /* It does not stay at home. */
		return false;
	if (!addresses_gateway(AF_INET, &gateway, &own))
		return false;
	nets_name(&own.any, address);
	if (!nets_is_private(address))
		return false;
	if (client_paths(&paths))
		return false;
	const bool is_undecided = !conf_load(paths.config, &conf, why, sizeof(why)) &&
				  conf_lookup(&conf, SETUP_PORT_KEY, &setting, why, sizeof(why)) &&
				  !setting.is_given;

	conf_free(&conf);
	return is_undecided;
}

enum exits setup_await_router(void)
{
	const uint64_t deadline = clock_usec() + STALL_USEC;
	struct progress bar = progress_start(NULL);
	json_auto_t *status = NULL, *problems = json_array();
	const json_t *mapping;

	progress_show_text(&bar, "Asking the router");
	do {
		(void)poll(NULL, 0, ROUTER_POLL_MS); /* No control method waits for this. */
		json_decref(status);
		status = peek_status();
		mapping = json_object_get(json_object_get(status, "port_mapping"), "ipv4");
	} while (field_is(mapping, "state", "asking") && clock_usec() < deadline);
	progress_end(&bar);
	if (field_is(mapping, "state", "mapped")) {
		output_say("the router has opened %s", field_text(mapping, "address"));
		return EXIT_DONE;
	}
	reach_check_mapping(problems, mapping);
	const json_t *problem = json_array_get(problems, 0);

	if (!problem)
		return client_fail(EXIT_TIME, "the router has not opened a port yet");
	return client_fail(EXIT_FAILED, "%s. %s", field_text(problem, "text"),
			   field_text(problem, "detail"));
}

void setup_open_port(bool wanted)
{
	if (client_paths(&paths) || settings_set(&paths, SETUP_PORT_KEY, wanted ? "yes" : "no"))
		return;
	if (!wanted || client_once(false, "reload", NULL, NULL))
		return;
	if (dialog_is_open())
		(void)setup_await_router();
	else
		output_say("asking the router. To see the result, run: peerfs doctor");
	firewall_warn();
}

void setup_offer_port_mapping(void)
{
	if (audience_find() == AUDIENCE_SCRIPT || !setup_can_open_port())
		return;
	setup_open_port(confirm("Open a port on the router? " SETUP_PORT_EFFECTS));
}

/* Set *ret to the command that stores all files here.  A reader cannot be a keeper, so it pins. */
static enum exits find_command(const struct setup *s, const char **ret)
{
	json_t *folder;
	const enum exits x =
		client_once(false, "folder", json_pack("{s:s}", "name", s->folder), &folder);

	if (x)
		return x;
	*ret = field_is(folder, "role", "reader") ? "pin" : "keep";
	json_decref(folder);
	return EXIT_DONE;
}

enum exits setup_apply_choice(const struct setup *s)
{
	const char *command = "keep";

	assert(s->choice != SETUP_NONE);
	if (find_command(s, &command))
		return EXIT_PARTLY;
	const char *all = strcmp(command, "keep") == 0 ? " all" : "";

	if (s->choice == SETUP_KEEP &&
	    client_once(false, "hold",
			json_pack("{s:s, s:s, s:i}", "path", s->dir, "what", command, "value", 1),
			NULL))
		return client_fail(EXIT_PARTLY,
				   "this computer does not keep a full copy. Run: peerfs %s %s%s",
				   command, s->folder, all);
	return EXIT_DONE;
}

void setup_report_choice(const struct setup *s)
{
	const char *command = "keep";

	assert(s->choice != SETUP_NONE);
	if (s->is_listed && s->choice == SETUP_KEEP) /* one line for each folder is enough */
		return;
	(void)find_command(s, &command);
	const char *all = strcmp(command, "keep") == 0 ? " all" : "";

	output_set("full_copy", json_boolean(s->choice == SETUP_KEEP));
	if (s->choice == SETUP_KEEP && strcmp(command, "pin") == 0)
		output_say("this computer downloads every file. A reader's copy does not make the "
			   "folder safe");
	else if (dialog_is_open()) /* The overview has buttons for the commands below. */
		output_say("this computer %s", s->choice == SETUP_KEEP ? "keeps a full copy"
								       : "stores files on demand");
	else if (s->choice == SETUP_KEEP && s->is_new && !s->is_offered)
		output_say(
			"this computer keeps a full copy. For a second one, run: peerfs invite %s",
			s->folder);
	else if (s->choice == SETUP_KEEP)
		output_say("this computer keeps a full copy. To see if the files are safe, run: "
			   "peerfs status");
	else if (s->choice == SETUP_ON_DEMAND)
		output_say("this computer stores files on demand. For a full copy, run: peerfs %s "
			   "%s%s",
			   command, s->folder, all);
	else if (s->is_new)
		output_warn("\"%s\" has no second copy until another computer joins with --keep",
			    s->folder);
	else
		output_warn("this computer stores files on demand, so it is not a second copy. To "
			    "make it one, run: peerfs %s %s%s",
			    command, s->folder, all);
}

static bool starts_by_itself(struct autostart_state *ret)
{
	char unit[SYSTEM_UNIT_MAX];

	*ret = (struct autostart_state){0};
	if (!client_paths(&paths))
		autostart_query(&paths, ret);
	return ret->on || system_unit_enabled(unit);
}

bool setup_can_autostart(bool *ret_can_linger)
{
	struct autostart_state state;
	const bool can = !starts_by_itself(&state) && state.has_manager && !state.taken;

	*ret_can_linger = can && state.lingering == LINGERING_AVAILABLE;
	return can;
}

enum exits setup_autostart(bool wanted, bool lingers)
{
	struct autostart_state state;

	if (starts_by_itself(&state))
		return EXIT_DONE;
	if (wanted)
		return autostart_enable_as(&paths, lingers ? AUTOSTART_LINGER : AUTOSTART_AT_LOGIN)
			       ? EXIT_PARTLY
			       : EXIT_DONE;
	output_say("autostart is off%s",
		   dialog_advice(". After each boot, run: peerfs daemon start"));
	return EXIT_DONE;
}

enum exits setup_offer_autostart(void)
{
	bool can_linger;

	if (audience_find() == AUDIENCE_SCRIPT)
		return EXIT_DONE;
	if (setup_can_autostart(&can_linger) &&
	    confirm_or(true, "Turn on autostart, to mount the folder at every login?"))
		return autostart_enable(&paths) ? EXIT_PARTLY : EXIT_DONE;
	return setup_autostart(false, false);
}

/* Wait while the download makes progress.  Return true if it has finished. */
static bool await_download(struct ctl *c, const struct setup *s)
{
	uint64_t fetched = folder_number(c, s, "fetched_bytes");
	struct progress bar = progress_start("Downloading (continues after Ctrl-C)");
	bool is_done = false;

	bar.total_bytes = absent_bytes(c, s);
	for (uint64_t deadline = clock_usec() + STALL_USEC; !is_done && clock_usec() < deadline;) {
		json_t *answer;

		progress_draw(&bar);
		if (client_ask(c, "wait", json_pack("{s:s, s:s}", "path", s->dir, "what", "pulled"),
			       -1, &answer))
			break;
		is_done = field_flag(answer, "done");
		json_decref(answer);
		const uint64_t now = folder_number(c, s, "fetched_bytes");

		if (now > fetched) {
			deadline = clock_usec() + STALL_USEC;
			bar.bytes = MIN(bar.bytes + now - fetched, bar.total_bytes);
		}
		fetched = now; /* it falls when a connection ends */
	}
	progress_end(&bar);
	return is_done;
}

void setup_download(const struct setup *s)
{
	struct ctl c;

	if (dialog_is_open()) /* The overview shows the download. */
		return;
	if (s->is_new || s->choice != SETUP_KEEP) /* There is nothing to download. */
		return;
	if (audience_find() == AUDIENCE_SCRIPT)
		return;
	if (!connect_daemon(&c))
		return;
	(void)fflush(stdout);
	if (!await_download(&c, s))
		output_warn("some files have not arrived yet. Run: peerfs status %s", s->folder);
	ctl_close(&c);
}

enum exits setup_finish(const struct setup *s)
{
	if (s->choice == SETUP_NONE)
		return EXIT_DONE;
	enum exits x = setup_apply_choice(s);

	if (x)
		return x;
	setup_report_choice(s);
	x = setup_offer_autostart();
	setup_download(s);
	return x;
}
