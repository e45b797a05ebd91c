// SPDX-License-Identifier: MIT
/*
 * web_listen.c - check the settings of a gateway, and serve it
 *
 * The listener, which parses what strangers send, is a confined child.  It reaches files and the
 * daemon only through web_gate.c in the parent.  It is forked before the password hash is read, so
 * its memory never holds that.  Each process ends with the other.
 *
 * The daemon need not be running yet, so the units may start in any order.
 */
#include "cli/web/web_listen.h"
#include "base/cleanup.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/prompt.h"
#include "cli/gateway/gateway_certificate.h"
#include "cli/gateway/gateway_list.h"
#include "cli/gateway/web_password.h"
#include "cli/http/http_syntax.h"
#include "cli/term/output.h"
#include "cli/web/web_gate.h"
#include "cli/web/web_link.h"
#include "cli/web/web_server.h"
#include "os/caller.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/program.h"
#include "os/report.h"
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>

#define LOGIN_MS (30 * VALUES_DAY)
#define SCHEME "https://"

struct gateway {
	const json_t *settings;
	const char *own_certificate; /* the file, unless the user has named one */
	bool is_lasting;
	char host[HTTP_SYNTAX_HOST_MAX];
	char origin[HTTP_SYNTAX_HOST_MAX + sizeof(SCHEME)];
	struct wr certificate, key;
	struct web_access_share share;
	struct web_server_options server;
};

/* ---- settings ---- */

json_t *web_listen_settings(const struct call *call)
{
	json_t *settings = json_pack("{s:[]}", "folders");

	for (int i = 0; i < call->count; i++)
		if (!gateway_list_serves(settings, call->args[i]))
			(void)json_array_append_new(json_object_get(settings, "folders"),
						    json_string(call->args[i]));
	for (size_t i = 0; call->command->options[i].name; i++)
		if (call->values[i])
			field_set_text(settings, call->command->options[i].name, call->values[i]);
	return settings;
}

/* Return the value of an option, or NULL if it was not given. */
static const char *option(const struct gateway *g, const char *name)
{
	return json_string_value(json_object_get(g->settings, name));
}

static enum exits parse_share(struct gateway *g)
{
	const char *expires = option(g, "expires"), *why = "it must be at least 1 second";
	const char *certificate = option(g, "cert") ? option(g, "cert") : g->own_certificate;
	const json_t *names = json_object_get(g->settings, "folders");
	uint64_t ms = LOGIN_MS;

	if (expires && (!values_duration(expires, VALUES_NO_UNIT, &ms, &why) || ms < VALUES_SECOND))
		return client_fail(EXIT_USAGE, "invalid --expires \"%s\": %s", expires, why);
	g->share = (struct web_access_share){
		.folders = (const char **)calloc(json_array_size(names) + 1, sizeof(char *)),
		.uploads = option(g, "uploads") || option(g, "edit"),
		.edits = option(g, "edit"),
		.links = option(g, "links"),
		.password_file = option(g, "password-file"),
		.certificate_file = certificate,
		.key_file = option(g, "key") ? option(g, "key") : certificate,
		.login_ms = (int64_t)ms};
	if (!g->share.folders)
		return client_fail(EXIT_FAILED, "out of memory");
	while (json_is_string(json_array_get(names, (size_t)g->share.count))) {
		g->share.folders[g->share.count] =
			json_string_value(json_array_get(names, (size_t)g->share.count));
		g->share.count++;
	}
	return EXIT_DONE;
}

static enum exits parse_proxy(struct gateway *g)
{
	const char *url = option(g, "proxy"), *trust = option(g, "trust");
	const char *host =
		strncasecmp(url, SCHEME, strlen(SCHEME)) == 0 ? url + strlen(SCHEME) : "";
	size_t len = strcspn(host, "/?#");

	if (option(g, "cert"))
		return client_fail(EXIT_USAGE, "--cert cannot be combined with --proxy");
	if (trust && (!http_syntax_network(trust, &g->share.trusted) || !g->share.trusted.bits))
		return client_fail(EXIT_USAGE,
				   "invalid --trust \"%s\": give the proxy's IP address, or its "
				   "network as in 172.18.0.0/16",
				   trust);
	if (!len || len >= HTTP_SYNTAX_HOST_MAX)
		return client_fail(EXIT_USAGE,
				   "invalid --proxy \"%s\": give the address that browsers use, as "
				   "in https://files.example.org",
				   url);
	if (!http_syntax_is_loopback(g->host) && !trust)
		return client_fail(EXIT_USAGE,
				   "cannot listen on %s without TLS. With --proxy, listen on "
				   "127.0.0.1, or name the proxy with --trust.",
				   g->host);
	if (len > 4 && strncmp(host + len - 4, ":443", 4) == 0)
		len -= 4;
	(void)snprintf(g->origin, sizeof(g->origin), SCHEME "%.*s", (int)len, host);
	g->share.proxy_origin = g->origin;
	return EXIT_DONE;
}

static enum exits read_certificate(struct gateway *g)
{
	enum exits x = prompt_file(g->share.certificate_file, NULL, &g->certificate);

	if (!x)
		x = prompt_file(g->share.key_file, NULL, &g->key);
	if (x)
		return x;
	g->server.certificate = (const char *)g->certificate.at;
	g->server.key = (const char *)g->key.at;
	assert(g->server.certificate && g->server.key);
	if (gateway_certificate_fits(g->server.certificate, g->server.key))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "the certificate or its key is invalid. Both must be in PEM format and "
			   "belong together, and the key must have no passphrase.");
}

/* Check the settings, and open the socket.  Call release() afterwards in any case. */
static enum exits prepare(struct gateway *g)
{
	const char *address = field_text(g->settings, "listen");
	uint64_t port = 0;

	memcpy(g->host, WEB_ACCESS_HOST, sizeof(WEB_ACCESS_HOST));
	g->server = (struct web_server_options){.host = g->host, .share = &g->share};
	if (!http_syntax_address(address, g->host, &port))
		return client_fail(EXIT_USAGE,
				   "invalid --listen \"%s\": give a port, or an address and a port "
				   "as in 0.0.0.0:27184 or [::]:27184",
				   address);
	if (option(g, "trust") && !option(g, "proxy"))
		return client_fail(EXIT_USAGE, "--trust needs --proxy");
	if (option(g, "key") && !option(g, "cert"))
		return client_fail(EXIT_USAGE, "--key needs --cert");
	enum exits x = parse_share(g);

	if (!x && option(g, "proxy"))
		x = parse_proxy(g);
	else if (!x && g->share.certificate_file)
		x = read_certificate(g);
	return x ? x : http_listen(g->host, (unsigned)port, &g->server.socket);
}

static void release(struct gateway *g)
{
	prompt_erase(&g->certificate);
	prompt_erase(&g->key);
	free((void *)g->share.folders);
}

enum exits web_listen_check(const json_t *settings)
{
	struct gateway g = {.settings = settings};
	const enum exits x = prepare(&g);

	if (!x)
		(void)close(g.server.socket.fd);
	release(&g);
	return x;
}

/* ---- the two processes ---- */

/* The supervisor learns from the end of standard output that the gateway listens. */
static void release_supervisor(const struct gateway *g)
{
	if (g->is_lasting)
		(void)dup2(STDIN_FILENO, STDOUT_FILENO);
}

[[noreturn]] static void run_child(struct gateway *g, int fd)
{
	caller_give_up_rights();
	g->server.gate_fd = fd;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	release_supervisor(g);
	/* The parent sends a byte once it is ready. */
	_exit(read(fd, &(char){0}, 1) == 1 ? (int)output_finish(web_server_run(&g->server))
					   : EXIT_FAILED);
}

/* Make the gateway known to commands, for as long as this process runs. */
static void enter_in_list(const struct gateway *g)
{
	const struct web_access_share *share = &g->share;
	json_auto_t *entry = json_pack("{s:s, s:i, s:O, s:b, s:b, s:b, s:b, s:s*}", "host", g->host,
				       "port", (int)g->server.socket.port, "folders",
				       json_object_get(g->settings, "folders"), "uploads",
				       share->uploads, "edits", share->edits, "links", share->links,
				       "lasting", g->is_lasting, "proxy", option(g, "proxy"));
	auto_free char *file = share->password_file ? realpath(share->password_file, NULL) : NULL;

	if (share->password_file)
		field_set_text(entry, "password_file", file ? file : share->password_file);
	if (g->server.certificate)
		(void)json_object_update_new(entry,
					     gateway_certificate_describe(g->server.certificate));
	if (g->own_certificate) /* A phone may be unable to look up the host's name. */
		(void)json_object_del(entry, "name");
	if (gateway_list_enter(entry) < 0)
		output_warn("cannot record the gateway's address, so commands will not find it");
}

/* Pass calls to the gate, and signals to the child, until the child ends. */
static void run_parent(const struct web_access_share *share, pid_t child, struct ctl *channel,
		       int signal_fd)
{
	struct pollfd fds[] = {{.fd = channel->fd, .events = POLLIN},
			       {.fd = signal_fd, .events = POLLIN}};
	struct signalfd_siginfo got;

	(void)send(channel->fd, "", 1, MSG_NOSIGNAL);
	while (poll(fds, ARRAY_LEN(fds), -1) >= 0 || errno == EINTR) {
		json_auto_t *message = NULL;

		if (fds[1].revents && read(signal_fd, &got, sizeof(got)) > 0)
			(void)kill(child, (int)got.ssi_signo);
		if (fds[0].revents && ctl_receive(channel, 0, &message))
			return;
		if (channel->passed >= 0)
			web_gate_serve(share, channel->passed);
		channel->passed = -1;
	}
}

static enum exits serve(struct gateway *g)
{
	const char *file = g->share.password_file;
	const sigset_t signals = http_signals();
	int ends[2];

	report_level(REPORT_INFO);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
	auto_fd signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
	const int error = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends);
	const pid_t child = signal_fd < 0 || error ? -1 : fork();

	if (child < 0)
		return client_fail(EXIT_FAILED, "cannot start the listener: %s", strerror(errno));
	(void)close(ends[child != 0]);
	if (!child)
		run_child(g, ends[1]);
	(void)close(g->server.socket.fd);
	struct ctl channel = {.fd = ends[0], .passed = -1, .is_server = true};
	const bool may_serve = g->is_lasting || web_password_key(file, &(struct hash){0});

	if (may_serve) {
		enter_in_list(g);
		release_supervisor(g);
		web_link_start_reviews(&g->share);
		run_parent(&g->share, child, &channel, signal_fd);
	}
	(void)kill(child, SIGKILL); /* this does not change the status of one that has exited */
	const int code = program_wait(child);

	if (!may_serve)
		return client_fail(
			EXIT_REFUSED,
			"cannot listen: no password is set. Run: peerfs web password%s%s",
			file ? " --password-file " : "", file ? output_quote(file) : "");
	if (code < 0 || code >= 128)
		_exit((int)output_finish(client_fail(EXIT_FAILED, "the listener has crashed")));
	_exit(code); /* the child has printed the result, and the gate may still have threads */
}

static enum exits run(struct gateway *g)
{
	enum exits x = prepare(g);

	assert(x || g->server.certificate || g->share.proxy_origin);
	if (!x)
		x = serve(g);
	release(g);
	return x;
}

static enum exits check_command_line(const struct call *call)
{
	struct located folder;

	if (!command_flag(call, "proxy") && !command_flag(call, "cert"))
		return command_misuse(
			call->command,
			"--listen needs TLS: give either --cert and --key, or --proxy");
	if (!call->count)
		return command_misuse(call->command, "--listen needs the folders to serve");
	for (int i = 0; i < call->count; i++)
		if (!locate_by_name(call->args[i], &folder))
			return client_fail(EXIT_NO_SUCH,
					   "there is no folder named \"%s\". To list the folders, "
					   "run: peerfs status",
					   call->args[i]);
	return EXIT_DONE;
}

enum exits web_listen_run(const struct call *call)
{
	json_auto_t *settings = web_listen_settings(call);
	const enum exits x = check_command_line(call);

	return x ? x : run(&(struct gateway){.settings = settings});
}

enum exits web_listen_run_lasting(const json_t *settings, const char *own_certificate)
{
	return run(&(struct gateway){
		.settings = settings, .own_certificate = own_certificate, .is_lasting = true});
}
