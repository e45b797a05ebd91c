// SPDX-License-Identifier: MIT
/*
 * pair.c - see pair.h
 *
 * One socket serves both families, where the kernel has both.
 */
#include "cli/members/invite/pair.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/offering.h"
#include "cli/members/own_question.h"
#include "cli/status/firewall.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "cli/term/yes_no.h"
#include "config/conf.h"
#include "os/addresses.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/nets.h"
#include "os/rand.h"
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <termios.h>

#define AGAIN_MS 200 /* the joiner says it again */
#define SILENCE_MS 15000 /* after which the other side is taken to be gone */
#define LINGER_MS 2000 /* the inviter's last answer may have to be given again */
#define LIST_MS (60 * 60 * 1000) /* for the joiner to use a list of invitations */
#define HOSTS_MAX 8 /* addresses of a name */

struct end { /* of a pairing */
	struct pairing p;
	int fd;
	bool six;
	union nets_addr other; /* who was heard last */
	uint64_t heard_ms;
	int answer_fd; /* standard input, or from dialog_ask() */
};

static volatile sig_atomic_t interrupted;
static int hold_fd = -1; /* see hold() */

static void on_signal(int number)
{
	(void)number;
	interrupted = true;
}

static uint64_t now_ms(void)
{
	return clock_usec() / 1000;
}

static bool bind_port(int fd, union nets_addr *any, uint16_t port)
{
	nets_set_port(any, port);
	return bind(fd, &any->any, sizeof(*any)) == 0;
}

static enum exits end_open(struct end *e, const struct words_code *code, const char *name)
{
	const int on = 1, off = 0;
	union nets_addr any = {.six.sin6_family = AF_INET6};
	uint8_t random[32];

	e->fd = socket(AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	e->six = e->fd >= 0;
	if (e->six) {
		(void)setsockopt(e->fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
	} else {
		e->fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
		any.four.sin_family = AF_INET;
	}
	/* A firewall cannot match an answer to a broadcast, so a joiner prefers the open port. */
	if (e->fd < 0 || setsockopt(e->fd, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) < 0 ||
	    !(bind_port(e->fd, &any, PAIR_PORT) || (name && bind_port(e->fd, &any, 0))))
		return errno == EADDRINUSE
			       ? client_fail(EXIT_FAILED,
					     "cannot wait for a computer: UDP port %d is in use, "
					     "probably by another \"peerfs invite\" or \"peerfs "
					     "join\". End that command, or use --print.",
					     PAIR_PORT)
			       : client_fail(EXIT_FAILED,
					     "cannot open a UDP socket for pairing: %s",
					     strerror(errno));
	rand_seed(random);
	enum err err = pairing_init(&e->p, code, name, random);

	explicit_bzero(random, sizeof(random));
	e->heard_ms = now_ms();
	return err ? client_fail(EXIT_FAILED, "cannot start pairing: %s", err_text(err))
		   : EXIT_DONE;
}

static void end_close(struct end *e)
{
	if (dialog_is_open())
		dialog_show_code(NULL, NULL);
	if (e->fd >= 0)
		(void)close(e->fd);
	explicit_bzero(e, sizeof(*e));
}

/* Linux takes an address of IPv4 on either kind of socket.  What is not sent is as if lost. */
static void send_to(const struct end *e, const union nets_addr *to, struct bytes what)
{
	if (what.len)
		(void)sendto(e->fd, what.at, what.len, 0, &to->any,
			     to->any.sa_family == AF_INET6 ? sizeof(to->six) : sizeof(to->four));
}

/* One datagram, if there is one; it is answered. */
static void hear(struct end *e)
{
	uint8_t came[PAIRING_BYTES_MAX + 1], answer[PAIRING_BYTES_MAX];
	union nets_addr from = {.any.sa_family = AF_UNSPEC};
	socklen_t from_len = sizeof(from);
	const ssize_t n = recvfrom(e->fd, came, sizeof(came), 0, &from.any, &from_len);
	size_t len;

	if (n < 0 || !pairing_hear(&e->p, (struct bytes){came, (size_t)n}, answer, &len))
		return;
	e->other = from;
	e->heard_ms = now_ms();
	send_to(e, &from, (struct bytes){answer, len});
}

/* Go on hearing until the state is another, that time has come, or (true) with typed there is
 * input. But for ALONE, silence ends it, too. */
static bool hear_until(struct end *e, uint64_t until_ms, bool typed)
{
	const enum pairing_state was = e->p.state;

	while (e->p.state == was && !interrupted) {
		struct pollfd fds[] = {{e->fd, POLLIN, 0}, {e->answer_fd, POLLIN, 0}};
		const uint64_t now = now_ms();
		const uint64_t end =
			was == PAIRING_ALONE ? until_ms : MIN(until_ms, e->heard_ms + SILENCE_MS);

		if (now >= end ||
		    (poll(fds, typed ? 2 : 1, (int)(end - now)) < 0 && errno != EINTR))
			break;
		if (fds[1].revents)
			return true;
		hear(e);
	}
	return false;
}

/* Return the stream for the dialogue with the person.  --json reserves standard output. */
static FILE *screen(void)
{
	return output_is_json() ? stderr : stdout;
}

static void put_fingerprint(const struct pairing *p, const char *caption)
{
	char text[PAIRING_WORDS * 16] = "";
	json_t *words = json_array();

	for (size_t k = 0; k < PAIRING_WORDS; k++) {
		const char *word = words_at(p->fingerprint[k]);

		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s",
			       k ? " " : "", word);
		(void)json_array_append_new(words, json_string(word));
	}
	output_set("fingerprint", words);
	if (dialog_is_open()) {
		dialog_show_code(caption, text);
		return;
	}
	output_escaped(screen(), bytes_text(caption));
	(void)fprintf(screen(), "\n\n    %s\n\n", text);
}

/* ---- the inviter ---- */

#define NO_ANSWER (-1) /* the other device has stopped waiting */
#define END_OF_INPUT (-2)
#define LINE_MAX_BYTES 4096 /* the longest line of a terminal */

/* Read a line while the pairing goes on.  Return an enum answer, END_OF_INPUT or NO_ANSWER. */
static int read_answer(struct end *e, char line[LINE_MAX_BYTES + 1], uint64_t until_ms)
{
	memset(line, 0, LINE_MAX_BYTES + 1);
	(void)fflush(screen());
	if (!hear_until(e, until_ms, true))
		return NO_ANSWER;
	if (dialog_is_open())
		dialog_read_answer(line, LINE_MAX_BYTES + 1);
	else if (read(STDIN_FILENO, line, LINE_MAX_BYTES) <= 0)
		return END_OF_INPUT;
	return (int)yes_no_parse(line);
}

/* Ask until the answer is clear.  Return 'y', 'n', END_OF_INPUT or NO_ANSWER. */
static int insist(struct end *e, const char *question, bool defaults_to_no, uint64_t until_ms)
{
	char line[LINE_MAX_BYTES + 1];

	for (const char *hint = "";; hint = ANSWER_HINT " ") {
		if (dialog_is_open())
			e->answer_fd = dialog_ask(json_pack("{s:s}", "text", question));
		else
			(void)fprintf(screen(), "%s%s [y/%c] ", hint, question,
				      defaults_to_no ? 'N' : 'n');
		const int answer = read_answer(e, line, until_ms);

		if (answer < 0)
			return answer;
		if (answer == ANSWER_YES)
			return 'y';
		if (answer == ANSWER_NO || (answer == ANSWER_EMPTY && defaults_to_no))
			return 'n';
	}
}

static int ask_owner(struct end *e, const struct pair_offer *o, uint64_t until_ms)
{
	if (o->asks_once)
		(void)fprintf(screen(),
			      "If it shows these words and is yours, it joins %s as admin, so it "
			      "can take over\nif this one is lost.\n",
			      o->quoted);
	else if (!o->keeps_role)
		(void)fputs("If the computer is yours, it becomes an admin, so it can take over if "
			    "this one is lost.\n",
			    screen());
	return insist(e, "Is it your own computer?", false, until_ms);
}

/* Returns 'y' after any answer, and otherwise the result of insist(). */
static int ask_same_person(struct end *e, uint64_t until_ms)
{
	const char *question = own_question_same_person(nullptr, false);

	if (!question)
		return 'y';
	(void)fputs(OWN_QUESTION_SAME_PERSON_EFFECT "\n", screen());
	const int answer = insist(e, question, false, until_ms);

	if (answer <= 0)
		return answer;
	offering_set_person(answer == 'y' ? OFFERING_SAME_PERSON : OFFERING_OTHER_PERSON);
	return 'y';
}

/* On a terminal, Enter neither admits the device nor wastes the code. */
static int ask_to_admit(struct end *e, const char *folders, const char *role, uint64_t until_ms)
{
	static char question[OFFERS_MAX * 80];

	(void)snprintf(question, sizeof(question), "Let it join %s as %s?", folders, role);
	return insist(e, question, !dialog_is_open() && !isatty(STDIN_FILENO), until_ms);
}

/* Ask the same on a terminal, and let the user change the folders.  The result is that of insist().
 */
static int ask_to_admit_own(struct end *e, struct pair_offer *o, uint64_t until_ms)
{
	char line[LINE_MAX_BYTES + 1];

	(void)o->choose(o, NULL, screen());
	for (;;) {
		if (o->count)
			(void)fprintf(screen(),
				      "Let it join %s as admin? To change a line, type its number. "
				      "[y/n] ",
				      o->quoted);
		else
			(void)fputs("It needs a folder. Type the number of one, or n to cancel: ",
				    screen());
		const int answer = read_answer(e, line, until_ms);

		if (answer < 0)
			return answer;
		if (answer == ANSWER_NO)
			return 'n';
		if (answer == ANSWER_YES && o->count)
			return 'y';
		if (!o->choose(o, line, screen()) && o->count)
			(void)fputs(ANSWER_HINT " ", screen());
	}
}

/* Ask the questions that follow the one about the owner.  The result is that of insist(). */
static int ask_to_join(struct end *e, struct pair_offer *o, bool is_own, uint64_t until_ms)
{
	if (!is_own)
		return ask_to_admit(e, o->quoted, o->role, until_ms);
	const int answer = ask_same_person(e, until_ms);

	if (answer != 'y')
		return answer;
	if (o->keeps_role)
		return ask_to_admit(e, o->quoted, o->role, until_ms);
	if (o->choose)
		return ask_to_admit_own(e, o, until_ms);
	return o->asks_once ? 'y' : ask_to_admit(e, o->quoted, "admin", until_ms);
}

/* A signal only ends the wait, so that the caller can cancel the invitations. */
static void await_list_used(struct end *e)
{
	(void)signal(SIGINT, on_signal);
	(void)signal(SIGTERM, on_signal);
	(void)signal(SIGHUP, on_signal);
	(void)fputs("Continue on the other computer.\n", screen());
	(void)fflush(screen());
	(void)hear_until(e, now_ms() + (uint64_t)LIST_MS, false);
}

void pair_restore_signals(void)
{
	(void)signal(SIGINT, SIG_DFL);
	(void)signal(SIGTERM, SIG_DFL);
	(void)signal(SIGHUP, SIG_DFL);
}

static enum exits ask_person(struct end *e, struct pair_offer *o, uint64_t until_ms)
{
	char where[NETS_ADDR_TEXT], invitation[INVITATION_TEXT_MAX];
	char caption[sizeof(e->p.name) + sizeof(where) + 64];

	nets_name(&e->other.any, where);
	*strrchr(where, ':') = 0;
	(void)tcflush(STDIN_FILENO, TCIFLUSH); /* what was typed before is no answer to this */
	(void)snprintf(caption, sizeof(caption),
		       "\"%s\" at %s has entered the code. Check that its screen shows:", e->p.name,
		       where);
	put_fingerprint(&e->p, caption);
	output_set_text("device", e->p.name);
	output_set_text("address", where);
	output_flush();
	int answer = o->is_own ? 'y' : 'n';

	if (o->asks_owner)
		answer = ask_owner(e, o, until_ms);
	const bool is_own = answer == 'y';

	if (answer > 0)
		answer = ask_to_join(e, o, is_own, until_ms);
	output_set_text("device", e->p.name);
	if (answer == NO_ANSWER)
		return client_fail(EXIT_TIME,
				   "pairing failed: \"%s\" stopped waiting for an answer. Run: "
				   "peerfs invite %s",
				   e->p.name, o->folder);
	enum exits x = answer == 'y' ? EXIT_DONE
				     : client_fail(EXIT_REFUSED,
						   "pairing cancelled: you did not let \"%s\" join",
						   e->p.name);

	for (size_t k = 0; !x && k < o->count; k++) {
		x = o->make(o->arg, is_own, invitation);
		hear(e); /* each may take seconds, and the joiner gives up on silence */
	}
	o->hint->is_own = is_own;
	pairing_decide(&e->p, x ? NULL : invitation);
	explicit_bzero(invitation, sizeof(invitation));
	e->heard_ms = now_ms();
	if (!x && o->offers)
		await_list_used(e);
	else
		(void)hear_until(e, now_ms() + (x ? LINGER_MS : SILENCE_MS), false);
	if (!x && e->p.state == PAIRING_OVER)
		x = o->joining(o->arg, e->p.name, e->p.has_list);
	else if (!x)
		x = client_fail(EXIT_TIME,
				"\"%s\" did not confirm the invitation. To see whether it has "
				"joined, run: peerfs devices",
				e->p.name);
	return x;
}

/* Show the command with this device's first address, and with each of its VPN addresses. */
static void show_addresses(const char *code)
{
	json_auto_t *status = peek_status();
	char list[WIRE_ADDR_MAX], *rest;

	(void)snprintf(list, sizeof(list), "%s", field_text(status, "addresses"));
	if (!list[0] || nets_is_loopback(list))
		return;
	(void)fputs("If that does not find this computer:\n\n", screen());
	for (char *one = strtok_r(list, ", ", &rest); one; one = strtok_r(NULL, ", ", &rest)) {
		if (one != list && !addresses_is_vpn(one))
			continue;
		one[strcspn(one, one[0] == '[' ? "]" : ":")] = '\0';
		(void)fprintf(screen(), "    peerfs join %s --at %s\n", code,
			      output_quote(one + (one[0] == '[')));
	}
	(void)fputc('\n', screen());
}

static enum exits invite(struct end *e, struct pair_offer *o)
{
	const uint64_t until_ms = now_ms() + PAIR_MS;
	char code[WORDS_CODE_TEXT], where[NETS_ADDR_TEXT];

	words_code_print(&e->p.code, code);
	if (dialog_is_open()) {
		dialog_show_code("On the other computer, choose \"Join a folder\". Enter this "
				 "within ten minutes:",
				 code);
	} else {
		(void)fprintf(screen(),
			      "On the other computer, run this within ten minutes:\n\n    peerfs "
			      "join %s\n\n",
			      code);
		show_addresses(code);
	}
	firewall_warn();
	output_set_text("code", code);
	output_set_text("folder", o->folder);
	output_set_text("role", o->role);
	output_set("expires_ms", json_integer(clock_wall_ms() + (int64_t)PAIR_MS));
	output_flush();
	(void)hear_until(e, until_ms, false);
	if (e->p.state == PAIRING_ALONE)
		return client_fail(EXIT_TIME,
				   "pairing failed: the code expired before a computer used it. "
				   "Run: peerfs invite %s",
				   o->folder);
	(void)hear_until(e, until_ms, false);
	if (e->p.state == PAIRING_ASKED)
		return ask_person(e, o, until_ms);
	nets_name(&e->other.any, where);
	(void)hear_until(e, now_ms() + LINGER_MS, false);
	return client_fail(
		EXIT_REFUSED,
		"pairing failed: %s %s, so this code is no longer valid. Run: peerfs invite %s",
		where,
		e->p.state == PAIRING_WRONG ? "tried a wrong code"
					    : "did not finish (its firewall may block the answer)",
		o->folder);
}

enum exits pair_invite(struct pair_offer *o)
{
	struct end e = {.fd = -1};
	struct words_code code;
	uint8_t random[32];

	rand_seed(random);
	words_code_init(&code, random);
	enum exits x = end_open(&e, &code, NULL);

	e.p.offers = o->offers;
	e.p.hint = o->hint;
	if (!x)
		x = invite(&e, o);
	end_close(&e);
	return x;
}

/* ---- the joiner ---- */

static_assert(HOSTS_MAX <= NETS_MAX + 1);

struct places {
	size_t count;
	union nets_addr at[NETS_MAX + 1];
};

static enum exits places_of(const char *host, struct places *ret)
{
	struct addrinfo *list;
	const int r = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_DGRAM}, &list);

	if (r)
		return client_fail(EXIT_FAILED, "cannot resolve the host name %s: %s", host,
				   gai_strerror(r));
	ret->count = 0;
	for (const struct addrinfo *a = list; a && ret->count < HOSTS_MAX; a = a->ai_next) {
		memcpy(&ret->at[ret->count], a->ai_addr, MIN(a->ai_addrlen, sizeof(ret->at[0])));
		nets_set_port(&ret->at[ret->count++], PAIR_PORT);
	}
	freeaddrinfo(list);
	return EXIT_DONE;
}

/* Anew each time: the cable may be plugged in meanwhile. */
static void places_near(struct places *ret)
{
	struct nets nets;

	ret->count = 0;
	if (!nets_list(&nets))
		for (; ret->count < nets.count; ret->count++)
			ret->at[ret->count] = nets_everybody(&nets.at[ret->count], PAIR_PORT);
	ret->at[ret->count++].four = (struct sockaddr_in){.sin_family = AF_INET,
							  .sin_port = htons(PAIR_PORT),
							  .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static void say(struct end *e, struct places *to, bool near)
{
	uint8_t bytes[PAIRING_BYTES_MAX];
	const struct bytes what = {bytes, pairing_say(&e->p, bytes)};

	if (e->p.state != PAIRING_ALONE) {
		send_to(e, &e->other, what);
		return;
	}
	if (near)
		places_near(to);
	for (size_t k = 0; k < to->count; k++)
		send_to(e, &to->at[k], what);
}

bool pair_offers_list(const struct words_code *code, const char *host)
{
	uint8_t query[PAIRING_BYTES_MAX];
	struct places to = {0};
	struct end e = {.fd = -1};
	const bool can_ask = !end_open(&e, code, "query") && (!host || !places_of(host, &to));

	if (!host)
		places_near(&to);
	for (int tries = 0; can_ask && tries < 5 && !e.p.has_list; tries++) {
		for (size_t k = 0; k < to.count; k++)
			send_to(&e, &to.at[k], (struct bytes){query, pairing_query(&e.p, query)});
		(void)hear_until(&e, now_ms() + AGAIN_MS, false);
	}
	const bool has_list = e.p.has_list;

	end_close(&e);
	return has_list;
}

/* Keep the inviter waiting until hold_fd is closed.  A child does that, so that the inviter also
 * learns when this process is killed. */
static enum exits hold(struct end *e)
{
	int ends[2];
	const pid_t child = pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();

	if (child < 0)
		return client_fail(EXIT_FAILED, "cannot start a process: %s", strerror(errno));
	(void)close(ends[child ? 0 : 1]);
	if (child) {
		hold_fd = ends[1];
		return EXIT_DONE;
	}
	(void)setsid();
	while (poll(&(struct pollfd){ends[0], POLLIN, 0}, 1, AGAIN_MS) == 0)
		say(e, &(struct places){0}, false);
	e->p.state = PAIRING_OVER;
	for (int k = 0; k < 3; k++)
		say(e, &(struct places){0}, false);
	_exit(0);
}

void pair_release(void)
{
	if (hold_fd >= 0)
		(void)close(hold_fd);
	hold_fd = -1;
}

static enum exits join(struct end *e, const char *host)
{
	const uint64_t until_ms = now_ms() + PAIR_MS;
	struct places to = {0};
	enum exits x = host ? places_of(host, &to) : EXIT_DONE;
	bool shown = false;

	if (x)
		return x;
	e->heard_ms = now_ms();
	while (e->p.state != PAIRING_WRONG && e->p.state < PAIRING_YES &&
	       now_ms() < MIN(until_ms, e->heard_ms + SILENCE_MS)) {
		say(e, &to, !host);
		(void)hear_until(e, now_ms() + AGAIN_MS, false);
		if (shown || e->p.state < PAIRING_ASKED)
			continue;
		put_fingerprint(&e->p, "Answer yes on the other computer if it shows:");
		output_flush();
		shown = true;
	}
	for (int k = 0; k < 3 && e->p.state >= PAIRING_YES; k++) /* thanks; nobody answers that */
		say(e, &to, false);
	if (e->p.state == PAIRING_WRONG)
		return client_fail(
			EXIT_REFUSED,
			"pairing failed: the code is wrong, and the right one is no longer valid. "
			"On the other computer, run: peerfs invite FOLDER");
	if (e->p.state == PAIRING_NO)
		return client_fail(
			EXIT_REFUSED,
			"pairing failed: the request was declined on the other computer");
	if (e->p.state == PAIRING_ALONE)
		return client_fail(EXIT_TIME,
				   "pairing failed: no computer %s%s shows a code that starts with "
				   "%u. Check that \"peerfs invite\" is still waiting there and "
				   "that UDP port %d is open on both computers. If the computer is "
				   "on another network, add --at HOST.",
				   host ? "at " : "on this network", host ? host : "",
				   e->p.code.number, PAIR_PORT);
	return e->p.state == PAIRING_YES
		       ? EXIT_DONE
		       : client_fail(EXIT_TIME,
				     "pairing failed: the other computer stopped answering. On "
				     "that computer, run: peerfs invite FOLDER");
}

enum exits pair_join(const struct words_code *code, const char *name, const char *host,
		     char ret[INVITATION_TEXT_MAX], struct offers *ret_list,
		     struct pairing_hint *ret_hint)
{
	struct end e = {.fd = -1};
	enum exits x = end_open(&e, code, name);

	e.p.offers = ret_list;
	e.p.hint = ret_hint;
	if (!x)
		x = join(&e, host);
	if (x == EXIT_TIME && e.p.state == PAIRING_ALONE)
		firewall_warn();
	if (!x && ret_list->count)
		x = hold(&e);
	if (!x)
		memcpy(ret, e.p.invitation, INVITATION_TEXT_MAX);
	end_close(&e);
	return x;
}
