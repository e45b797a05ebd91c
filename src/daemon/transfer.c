// SPDX-License-Identifier: MIT
/*
 * transfer.c - pass a handover to another process
 *
 * Each message carries one descriptor and its number in the sender.  The handover itself comes
 * last, with its number negated.
 */
#include "daemon/transfer.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/socket.h>

#define FIRST_FD 3
#define NUMBER_MAX 65535 /* the daemon's limit on open files */
#define COUNT_MAX 256

bool transfer_open(int ends[2])
{
	return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0;
}

static enum err send_one(int end, int fd, int32_t number)
{
	return fdio_send(end, (const char *)&number, sizeof(number), fd) < 0 ? fdio_errno(errno)
									     : ERR_OK;
}

enum err transfer_send(int end, int handover)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, "/proc/self/fd");
	enum err e = ERR_OK;

	if (list.error)
		return fail(ERR_IO);
	(void)fcntl(end, F_SETFL, O_NONBLOCK); /* the receiver may not exist yet */
	while (!e && dirlist_next(&list)) {
		const int fd = (int)strtol(list.name, NULL, 10);

		if (fd >= FIRST_FD && fd != handover && fcntl(fd, F_GETFD) == 0)
			e = send_one(end, fd, fd);
	}
	return e ? e : send_one(end, handover, -handover);
}

struct received {
	int fd;
	int32_t number;
};

static enum err receive_one(int end, struct received *ret)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
	struct iovec data = {&ret->number, sizeof(ret->number)};
	struct msghdr message = {.msg_iov = &data,
				 .msg_iovlen = 1,
				 .msg_control = control,
				 .msg_controllen = sizeof(control)};
	const ssize_t len = recvmsg(end, &message, MSG_CMSG_CLOEXEC);

	if (len <= 0)
		return fail(ERR_CLOSED);
	const struct cmsghdr *header = CMSG_FIRSTHDR(&message);

	if (len != sizeof(ret->number) || !header || header->cmsg_type != SCM_RIGHTS ||
	    header->cmsg_len != CMSG_LEN(sizeof(int)) || ret->number < -NUMBER_MAX ||
	    ret->number > NUMBER_MAX || abs(ret->number) < FIRST_FD)
		return fail(ERR_MALFORMED);
	memcpy(&ret->fd, CMSG_DATA(header), sizeof(int));
	return ERR_OK;
}

/* Give *fd the lowest free number that is not among the wanted ones. */
static bool move_aside(int *fd, const struct received *all, size_t count)
{
	for (int number = FIRST_FD; number <= NUMBER_MAX; number++) {
		bool taken = fcntl(number, F_GETFD) >= 0;

		for (size_t i = 0; i < count; i++)
			taken = taken || abs(all[i].number) == number;
		if (taken)
			continue;
		if (dup3(*fd, number, O_CLOEXEC) < 0)
			return false;
		(void)close(*fd);
		*fd = number;
		return true;
	}
	return false;
}

static enum err renumber(struct received *all, size_t count, int *own)
{
	if (*own >= FIRST_FD && !move_aside(own, all, count))
		return fail(ERR_IO);
	for (size_t i = 0; i < count; i++)
		if (!move_aside(&all[i].fd, all, count))
			return fail(ERR_IO);
	for (size_t i = 0; i < count; i++) {
		if (dup3(all[i].fd, abs(all[i].number), O_CLOEXEC) < 0)
			return fail(ERR_IO);
		(void)close(all[i].fd);
	}
	return ERR_OK;
}

enum err transfer_receive(int take_end, int *own, int *handover)
{
	struct received all[COUNT_MAX];
	size_t count = 0;
	enum err e;

	do
		e = count < COUNT_MAX ? receive_one(take_end, &all[count]) : fail(ERR_TOOBIG);
	while (!e && all[count++].number > 0);
	(void)close(take_end);
	if (e)
		return e;
	*handover = -all[count - 1].number;
	return renumber(all, count, own);
}
