// SPDX-License-Identifier: MIT
/*
 * web_listen.c - check the options of a lasting address, and serve it
 *
 * The listener, which parses what strangers send, is a confined child.  It reaches files and the
 * daemon only through web_gate.c in the parent.  It is forked before the password hash is read, so
 * its memory never holds that.  Each process ends with the other.
 *
 * The daemon need not be running yet, so the units may start in any order.
 */
#include "cli/web/web_listen.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/prompt.h"
#include "cli/http/http_syntax.h"
#include "cli/term/output.h"
#include "cli/web/web_gate.h"
#include "cli/web/web_password.h"
#include "cli/web/web_server.h"
#include "os/caller.h"
#include "os/fdio.h"
#include "os/program.h"
#include "os/report.h"
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>

#define LOGIN_MS (30 * VALUES_DAY)
#define SCHEME "https://"

static enum exits parse_share(const struct call *call, struct web_access_share *ret)
{
	const char *expires = command_value(call, "expires"), *why = "it must be at least 1 second";
	const char *trust = command_value(call, "trust");
	uint64_t ms = LOGIN_MS;
	struct located folder;

	if (!call->count)
		return command_misuse(call->command, "--listen needs the folders to serve");
	for (int i = 0; i < call->count; i++)
		if (!locate_by_name(call->args[i], &folder))
			return client_fail(EXIT_NO_SUCH,
					   "there is no folder named \"%s\". To list the folders, "
					   "run: peerfs status",
					   call->args[i]);
	if (expires && (!values_duration(expires, VALUES_NO_UNIT, &ms, &why) || ms < VALUES_SECOND))
		return client_fail(EXIT_USAGE, "invalid --expires \"%s\": %s", expires, why);
	*ret = (struct web_access_share){
		.folders = call->args,
		.count = call->count,
		.uploads = command_flag(call, "uploads") || command_flag(call, "edit"),
		.edits = command_flag(call, "edit"),
		.links = command_flag(call, "links"),
		.password_file = command_value(call, "password-file"),
		.certificate_file = command_value(call, "cert"),
		.key_file = command_value(call, command_flag(call, "key") ? "key" : "cert"),
		.login_ms = (int64_t)ms};
	if (trust && !command_flag(call, "proxy"))
		return command_misuse(call->command, "--trust needs --proxy");
	if (trust && (!http_syntax_network(trust, &ret->trusted) || !ret->trusted.bits))
		return client_fail(EXIT_USAGE,
				   "invalid --trust \"%s\": give the proxy's IP address, or its "
				   "network as in 172.18.0.0/16",
				   trust);
	return EXIT_DONE;
}

[[noreturn]] static void run_child(struct web_server_options options, int fd)
{
	caller_give_up_rights();
	options.gate_fd = fd;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	/* The parent sends a byte once it has found the password. */
	_exit(read(fd, &(char){0}, 1) == 1 ? (int)output_finish(web_server_run(&options))
					   : EXIT_FAILED);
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

static enum exits serve(const struct web_server_options *options)
{
	const char *file = options->share->password_file;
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
		run_child(*options, ends[1]);
	struct ctl channel = {.fd = ends[0], .passed = -1, .is_server = true};
	const bool has_password = web_password_key(file, &(struct hash){0});

	if (has_password)
		run_parent(options->share, child, &channel, signal_fd);
	(void)kill(child, SIGKILL); /* this does not change the status of one that has exited */
	const int code = program_wait(child);

	if (!has_password)
		return client_fail(
			EXIT_REFUSED,
			"cannot listen: no password is set. Run: peerfs web password%s%s",
			file ? " --password-file " : "", file ? output_quote(file) : "");
	if (code < 0 || code >= 128)
		_exit((int)output_finish(client_fail(EXIT_FAILED, "the listener has crashed")));
	_exit(code); /* the child has printed the result, and the gate may still have threads */
}

static enum exits serve_behind_proxy(const char *url, struct web_server_options options,
				     struct web_access_share share)
{
	const char *host =
		strncasecmp(url, SCHEME, strlen(SCHEME)) == 0 ? url + strlen(SCHEME) : "";
	size_t len = strcspn(host, "/?#");
	char origin[HTTP_SYNTAX_HOST_MAX + sizeof(SCHEME)];

	if (!len || len >= HTTP_SYNTAX_HOST_MAX)
		return client_fail(EXIT_USAGE,
				   "invalid --proxy \"%s\": give the address that browsers use, as "
				   "in https://files.example.org",
				   url);
	if (!http_syntax_is_loopback(options.host) && !share.trusted.bits)
		return client_fail(EXIT_USAGE,
				   "cannot listen on %s without TLS. With --proxy, listen on "
				   "127.0.0.1, or name the proxy with --trust.",
				   options.host);
	if (len > 4 && strncmp(host + len - 4, ":443", 4) == 0)
		len -= 4;
	(void)snprintf(origin, sizeof(origin), SCHEME "%.*s", (int)len, host);
	share.proxy_origin = origin;
	options.share = &share;
	return serve(&options);
}

static enum exits serve_with_tls(const char *certificate_file, const char *key_file,
				 struct web_server_options options)
{
	struct wr certificate = {0}, key = {0};
	enum exits x = prompt_file(certificate_file, NULL, &certificate);

	if (!x)
		x = prompt_file(key_file ? key_file : certificate_file, NULL, &key);
	options.certificate = (const char *)certificate.at;
	options.key = (const char *)key.at;
	assert(x || options.certificate);
	if (!x)
		x = serve(&options);
	prompt_erase(&certificate);
	prompt_erase(&key);
	return x;
}

enum exits web_listen_run(const struct call *call)
{
	const char *address = command_value(call, "listen"), *proxy = command_value(call, "proxy");
	const char *certificate = command_value(call, "cert"), *key = command_value(call, "key");
	char host[HTTP_SYNTAX_HOST_MAX] = WEB_ACCESS_HOST;
	struct web_access_share share = {.count = 0};
	uint64_t port = 0;

	if (!http_syntax_address(address, host, &port))
		return client_fail(EXIT_USAGE,
				   "invalid --listen \"%s\": give a port, or an address and a port "
				   "as in 0.0.0.0:27184 or [::]:27184",
				   address);
	if (proxy ? certificate || key : !certificate)
		return command_misuse(
			call->command,
			"--listen needs TLS: give either --cert and --key, or --proxy");
	const enum exits x = parse_share(call, &share);
	const struct web_server_options options = {
		.host = host, .port = (unsigned)port, .share = &share};

	if (x)
		return x;
	return proxy ? serve_behind_proxy(proxy, options, share)
		     : serve_with_tls(certificate, key, options);
}
