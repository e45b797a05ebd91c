// SPDX-License-Identifier: MIT
/* paper_ask.c - ask a device which of its folders a recovery key can recover */
#include "cli/members/recovery/paper_ask.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/members/address.h"
#include "os/fdio.h"
#include "os/rand.h"
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define TIMEOUT_SECONDS 5 /* for connecting, and for each part of the answer */

static bool receive(int fd, uint8_t *to, size_t len)
{
	return recv(fd, to, len, MSG_WAITALL) == (ssize_t)len;
}

/* Return a connected socket, or -1. */
static int connect_to(const struct addrinfo *to)
{
	const struct timeval timeout = {.tv_sec = TIMEOUT_SECONDS};
	const int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -1;
	if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0 ||
	    connect(fd, to->ai_addr, to->ai_addrlen) < 0) {
		(void)close(fd);
		return -1;
	}
	return fd;
}

static bool ask(const struct addrinfo *to, const struct sign_pair *key,
		struct paper_wire_folders *ret)
{
	static uint8_t answer[PAPER_WIRE_ANSWER_MAX]; /* too large for the stack */
	uint8_t nonce[PAPER_WIRE_NONCE], head[2];
	auto_fd fd = connect_to(to);
	auto_wr request = {0};

	rand_seed(nonce);
	paper_wire_encode_request(&request, key, nonce);
	if (fd < 0 || request.bad)
		return false;
	if (send(fd, request.at, request.len, MSG_NOSIGNAL) != (ssize_t)request.len)
		return false;
	if (!receive(fd, head, sizeof(head)))
		return false;
	const size_t len = (size_t)head[0] << 8 | head[1];

	if (len > PAPER_WIRE_ANSWER_MAX || !receive(fd, answer, len))
		return false;
	return paper_wire_decode_answer((struct bytes){answer, len}, key, nonce, ret) == ERR_OK;
}

/* Return the socket addresses, or NULL.  The caller frees them. */
static struct addrinfo *resolve(const char *at)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *list = NULL;
	struct address address;
	char port[16];

	if (address_parse(at, &address))
		return NULL;
	(void)snprintf(port, sizeof(port), "%u", address.port);
	return getaddrinfo(address.host, port, &hints, &list) == 0 ? list : NULL;
}

bool paper_ask_folders(const char *at, const struct sign_pair *key, struct paper_wire_folders *ret)
{
	struct addrinfo *list = resolve(at);
	bool is_answered = false;

	if (!list)
		return false;
	for (const struct addrinfo *to = list; to && !is_answered; to = to->ai_next)
		is_answered = ask(to, key, ret);
	freeaddrinfo(list);
	return is_answered;
}

enum paper_probe paper_ask_probe(const char *at)
{
	struct addrinfo *list = resolve(at);
	auto_fd fd = -1;

	if (!list)
		return PROBE_UNKNOWN_HOST;
	for (const struct addrinfo *to = list; to && fd < 0; to = to->ai_next)
		fd = connect_to(to);
	freeaddrinfo(list);
	return fd < 0 ? PROBE_NO_ANSWER : PROBE_OPEN;
}

enum exits paper_ask_report(enum exits code, enum paper_probe probe, const char *at)
{
	if (probe == PROBE_UNKNOWN_HOST)
		return client_fail(code,
				   "cannot find the computer %s. Check its name, or give its IP "
				   "address.",
				   at);
	if (probe == PROBE_NO_ANSWER)
		return client_fail(code,
				   "nothing answers at %s. Check the address, and that peerfs is "
				   "running there.",
				   at);
	return client_fail(code,
			   "the computer at %s does not accept these words. It may lack their "
			   "folders, or the words may have been replaced or revoked.",
			   at);
}
