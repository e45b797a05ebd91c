// SPDX-License-Identifier: MIT
/* cmd_web.c - the commands that serve the web page; see also server_command.h */
#include "cli/families.h"
#include "cli/gateway/web_password.h"
#include "cli/web/web_login.h"
#include "cli/web/web_on.h"

static enum exits run_password(const struct call *call)
{
	return web_password_set(command_value(call, "file"), command_value(call, "password-file"));
}

static const struct command_option web_options[] = {
	{"print", NULL, "Print the link instead of opening a browser"},
	{"port", "PORT", "Listen on this port instead of a free one"},
	{"idle", "DURATION", "Stop once no page has been open for this long"},
	{"listen", "ADDRESS", "Serve the files of the named folders at PORT or HOST:PORT"},
	{"cert", "FILE", "The TLS certificate and its chain, in PEM format"},
	{"key", "FILE", "Its private key, unless that is in the same file"},
	{"proxy", "URL", "Instead, leave TLS to a reverse proxy with this public address"},
	{"trust", "NETWORK", "The proxy connects from this IP address, or ADDRESS/BITS"},
	{"password-file", "FILE", "Use the password that \"web password\" has stored in FILE"},
	{"uploads", NULL, "Allow adding files and directories, and replacing files"},
	{"edit", NULL, "Allow that, and also renaming, deleting and restoring"},
	{"links", NULL, "Allow creating links that work without a login"},
	{"expires", "DURATION", "How long a login lasts (default: 30d)"},
	{0},
};

static const struct command_option on_options[] = {
	{"uploads", NULL, "Allow adding files and directories, and replacing files"},
	{"edit", NULL, "Allow that, and also renaming, deleting and restoring"},
	{"links", NULL, "Allow creating links that work without a login"},
	{"listen", "ADDRESS", "Listen at HOST:PORT (default: " WEB_ON_ADDRESS ")"},
	{"cert", "FILE", "Use this TLS certificate and its chain, in PEM format"},
	{"key", "FILE", "Its private key, unless that is in the same file"},
	{"proxy", "URL", "Instead, leave TLS to a reverse proxy with this public address"},
	{"trust", "NETWORK", "The proxy connects from this IP address, or ADDRESS/BITS"},
	{0},
};

static const struct command_option login_options[] = {
	{"until", "DATE", "End the login after this day"},
	{"role", "reader|writer", "Give at most this role (default for a non-member: reader)"},
	{"list", NULL, "List the logins"},
	{"revoke", "ID|PERSON", "End one login, or all of a person"},
	{0},
};

static const struct command_option password_options[] = {
	{"file", "FILE", "Read the password from FILE, or from standard input for -"},
	{"password-file", "FILE", "Store its hash in FILE, for a listener with the same option"},
	{0},
};

const struct command cmd_web_commands[] = {
	{
		.name = "web",
		/* Only names count: the path of a subdirectory must not publish its folder. */
		.arguments = "[NAME...]",
		.summary = "Open a page with folders, computers, files and conflicts",
		.details =
			"The page is served on 127.0.0.1 until you press Ctrl-C. Its link contains "
			"a secret token, which is new each time.\n"
			"For a computer without a browser, log in with \"ssh -L "
			"27184:127.0.0.1:27184 HOST\", run the second example there, and open its "
			"link here.\n"
			"With --listen, other computers and phones can log in and read the files "
			"and their history. That needs a password and TLS.",
		.example = "peerfs web\n"
			   "peerfs web --print --port 27184\n"
			   "peerfs web --listen 0.0.0.0:27184 --cert cert.pem --key key.pem docs",
		.options = web_options,
	},
	{
		.name = "web on",
		.arguments = "FOLDER...",
		.summary = "Start the gateway for phones, now and with the daemon",
		.details =
			"Phones can read the files and their history. On a terminal, the command "
			"asks what else they may do, unless an option says so. It replaces the "
			"folders and options of an earlier \"web on\".\n"
			"Without --cert or --proxy, the gateway makes its own certificate, about "
			"which browsers warn.",
		.example = "peerfs web on Documents\n"
			   "peerfs web on Documents Photos --uploads",
		.options = on_options,
	},
	{
		.name = "web off",
		.summary = "Stop the gateway",
		.example = "peerfs web off",
	},
	{
		.name = "web login",
		.arguments = "[PERSON] [FOLDER...]",
		.summary = "Show a QR code that lets one phone into the gateway",
		.details = "The code works once, for ten minutes. The login reaches the person's "
			   "folders, in her role. It ends with her last day, or when one of her "
			   "computers is revoked. Without PERSON, it has this computer's folders.\n"
			   "For somebody who is no member, name the folders and give --until.",
		.example = "peerfs web login\n"
			   "peerfs web login bob\n"
			   "peerfs web login client Drafts --until friday\n"
			   "peerfs web login --list",
		.options = login_options,
		.run = web_login_run,
	},
	{
		.name = "web password",
		.summary = "Set the gateway's shared password",
		.details = "This ends the previous password's logins and their links, also on a "
			   "running gateway. A password also stops working when a computer is "
			   "revoked, or after a person's last day.",
		.example = "peerfs web password",
		.options = password_options,
		.run = run_password,
	},
	{0},
};
