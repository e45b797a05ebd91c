// SPDX-License-Identifier: MIT
/* cmd_device.c - the commands for this device's identity and key */
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/settings.h"
#include "cli/client/unlock.h"
#include "cli/families.h"
#include "cli/members/invite/own_folders.h"
#include "cli/members/offering.h"
#include "cli/members/own_question.h"
#include "cli/members/rename.h"
#include "cli/term/output.h"
#include "config/device.h"

static void warn_if_running(const struct paths *p)
{
	struct ctl c;

	if (ctl_connect(p->socket, &c))
		return;
	ctl_close(&c);
	output_warn("the daemon still uses the previous settings. Run: peerfs daemon restart");
}

static enum exits run_init(const struct call *call)
{
	const char *name = command_value(call, "name"), *listen = command_value(call, "listen");
	struct sign_pair device;
	char why[512], id[2 * sizeof(device.pub.b) + 1];
	bool made;
	struct paths p;
	enum exits x = client_paths(&p);

	if (!x && name)
		x = settings_set(&p, "device.name", name);
	if (!x && listen)
		x = settings_set(&p, "device.listen", listen);
	if (x)
		return x;
	if (device_load(&p, &device, &made, why, sizeof(why)))
		return client_fail(EXIT_FAILED, "%s", why);
	ids_hex(BYTES_OF(device.pub.b), id);
	explicit_bzero(&device, sizeof(device));
	output_set_text("device", id);
	output_set_text("config", p.config);
	output_set("created", json_boolean(made));
	output_say("%s %.8s; its configuration file is %s",
		   made ? "created computer" : "this is still computer", id, p.config);
	if (name || listen)
		warn_if_running(&p);
	return EXIT_DONE;
}

static enum exits run_rename(const struct call *call)
{
	return rename_device(call->args[0]);
}

static enum exits run_own_shared(const struct call *call)
{
	bool is_shared = false;

	if (call->count)
		return command_misuse(call->command,
				      "--shared is about this computer, and takes no DEVICE");
	if (!values_boolean(command_value(call, "shared"), &is_shared, NULL))
		return command_misuse(call->command, "--shared must be yes or no");
	return offering_set_shared(is_shared);
}

static enum exits run_own(const struct call *call)
{
	json_auto_t *computer = NULL;
	bool is_own = false;

	if (command_flag(call, "shared"))
		return run_own_shared(call);
	if (!call->count)
		return offering_list_own();
	if (call->count < 2 || !values_boolean(call->args[1], &is_own, NULL))
		return command_misuse(call->command, "the second argument must be yes or no");
	if (is_own)
		own_question_ask_same_person(call->args[0], false);
	const enum exits x = offering_set_own(call->args[0], is_own, &computer);

	return x || !is_own ? x : own_folders_offer_missed(computer);
}

static enum exits run_passphrase(const struct call *call)
{
	(void)call;
	return unlock_change();
}

static const struct command_option init_options[] = {
	{"name", "NAME", "The name that other computers see (default: the host name)"},
	{"listen", "ADDRESS:PORT", "Where to accept connections"},
	{0},
};

static const struct command_option own_options[] = {
	{"shared", "yes|no", "Say whether this computer serves several people"},
	{0},
};

const struct command cmd_device_commands[] = {
	{
		.name = "init",
		.summary = "Create this computer's key and set its name",
		.details = "This step is optional: create and join also create the key.",
		.example = "peerfs init --name laptop",
		.options = init_options,
		.run = run_init,
	},
	{
		.name = "rename",
		.arguments = "NAME",
		.summary = "Change the name that other computers see for this computer",
		.details = "The name applies to all folders. Conflict copies, and computers that "
			   "run an older version, keep the name under which this computer joined.",
		.example = "peerfs rename work-laptop",
		.run = run_rename,
	},
	{
		.name = "own",
		.arguments = "[DEVICE] [yes|no]",
		.summary = "List your own computers, or say whether a computer is yours",
		.details = "Your own computers are invited to your new folders, and a NAS can keep "
			   "theirs by itself. Pairing records them. Use this command for computers "
			   "that were paired in another way.",
		.example = "peerfs own nas yes",
		.options = own_options,
		.run = run_own,
	},
	{
		.name = "passphrase",
		.summary = "Set, change or remove the key's passphrase",
		.example = "peerfs passphrase",
		.run = run_passphrase,
	},
	{0},
};
