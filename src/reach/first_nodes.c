// SPDX-License-Identifier: MIT
/*
 * first_nodes.c - see first_nodes.h
 *
 * A request is one byte.  An answer is a zero byte, and then the nodes in their compact form.
 */
#include "reach/first_nodes.h"
#include "codec/reach_protocol.h"
#include "os/confine.h"
#include "os/fdio.h"
#include <netdb.h>
#include <sys/socket.h>

#define PUBLIC_NODES                                                                               \
	"dht.libtorrent.org:25401,dht.transmissionbt.com:6881,router.bt.ouinet.work:6881"
#define NODES_PER_NAME 4
#define ANSWER_MAX (1 + DHT_FIRST_NODES_MAX * ENDPOINT_LEN)

/* Append the IPv4 addresses of HOST:PORT to an answer, and return its new length. */
static size_t resolve(char *name, uint8_t answer[ANSWER_MAX], size_t len)
{
	const struct addrinfo hints = {
		.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICSERV};
	const size_t limit = MIN(len + (size_t)NODES_PER_NAME * ENDPOINT_LEN, ANSWER_MAX);
	char *colon = strrchr(name, ':');
	struct addrinfo *found;

	if (!colon)
		return len;
	*colon = '\0';
	if (getaddrinfo(name, colon + 1, &hints, &found) != 0)
		return len;
	for (const struct addrinfo *at = found; at && len < limit; at = at->ai_next) {
		struct sockaddr_in address;

		memcpy(&address, at->ai_addr, sizeof(address));
		endpoint_encode(
			(struct endpoint){ntohl(address.sin_addr.s_addr), ntohs(address.sin_port)},
			answer + len);
		len += ENDPOINT_LEN;
	}
	freeaddrinfo(found);
	return len;
}

static void answer_request(int fd, const char *list)
{
	char names[REACH_NODES_MAX + 1], *rest;
	uint8_t answer[ANSWER_MAX] = {0};
	size_t len = 1;

	(void)snprintf(names, sizeof(names), "%s", list[0] ? list : PUBLIC_NODES);
	for (char *name = strtok_r(names, ", ", &rest); name; name = strtok_r(NULL, ", ", &rest))
		len = resolve(name, answer, len);
	(void)send(fd, answer, len, MSG_NOSIGNAL);
}

[[noreturn]] static void serve(int fd, const char *list)
{
	char request;

	if (dup2(fd, STDIN_FILENO) < 0)
		_exit(EXIT_FAILURE);
	closefrom(STDERR_FILENO + 1);
	/* The worker reports it if the kernel lacks one of these mechanisms. */
	(void)!confine_end(confine_begin(NULL));
	(void)!confine_calls();
	(void)!confine_unix_sockets();
	while (TEMP_FAILURE_RETRY(read(STDIN_FILENO, &request, 1)) == 1)
		answer_request(STDIN_FILENO, list);
	_exit(EXIT_SUCCESS);
}

int first_nodes_start(const char *list)
{
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
		return -1;
	const pid_t child = fork();

	if (child == 0)
		serve(ends[1], list);
	(void)close(ends[1]);
	if (child > 0)
		return ends[0];
	(void)close(ends[0]);
	return -1;
}

void first_nodes_ask(int fd)
{
	(void)send(fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT);
}

int first_nodes_read(int fd, struct endpoint ret[DHT_FIRST_NODES_MAX])
{
	uint8_t answer[ANSWER_MAX];
	const ssize_t len = TEMP_FAILURE_RETRY(recv(fd, answer, sizeof(answer), 0));

	if (len < 1)
		return -1;
	const size_t count = (size_t)(len - 1) / ENDPOINT_LEN;

	for (size_t i = 0; i < count; i++)
		ret[i] = endpoint_decode(answer + 1 + i * ENDPOINT_LEN);
	return (int)count;
}
