// SPDX-License-Identifier: MIT
/* cmd_device.c - the commands for this device's identity and key */
#include "cli/families.h"
#include "prog/client.h"
#include "prog/device.h"
#include "prog/settings.h"
#include "prog/unlock.h"

static enum exits run_init(const struct call *call)
{
	const char *name = command_value(call, "name"), *listen = command_value(call, "listen");
	struct sign_pair device;
	char why[512];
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
	(void)printf("%s device %02x%02x%02x%02x, configuration %s\n",
		     made ? "made" : "this is still", device.pub.b[0], device.pub.b[1],
		     device.pub.b[2], device.pub.b[3], p.config);
	explicit_bzero(&device, sizeof(device));
	return EXIT_DONE;
}

static enum exits run_passphrase(const struct call *call)
{
	(void)call;
	return unlock_change();
}

static const struct command_option init_options[] = {
	{"name", "NAME", "The name that other members see (default: the host name)"},
	{"listen", "ADDRESS:PORT", "Where to accept connections"},
	{0},
};

const struct command cmd_device_commands[] = {
	{
		.name = "init",
		.summary = "Create this device's key and set its name",
		.details = "This step is optional: create and join also create the key.",
		.example = "peerfs init --name laptop",
		.options = init_options,
		.run = run_init,
	},
	{
		.name = "passphrase",
		.summary = "Set, change or remove the key's passphrase",
		.example = "peerfs passphrase",
		.run = run_passphrase,
	},
	{0},
};
