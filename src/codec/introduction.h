/* SPDX-License-Identifier: MIT */
/*
 * introduction.h - the messages of a session in which an unknown device shows its admission
 *
 * A reinstalled server has a new key, and the record that admits it may be available only from that
 * server.  The dialling member asks for the whole roster as if it had none, so the request says
 * nothing about the folder.
 */
#ifndef PEERFS_INTRODUCTION_H
#define PEERFS_INTRODUCTION_H

#include "codec/wire.h"

#define INTRODUCTION_BYTES_MAX (16U << 20)
#define INTRODUCTION_MS 60000
#define INTRODUCTIONS_MAX 2 /* at once, for each folder */

enum introduction_verdict {
	INTRODUCTION_SKIP,
	INTRODUCTION_RECORDS, /* to be verified */
	INTRODUCTION_NO_ROSTER, /* the device has not joined yet */
};

/* Append the request. */
void introduction_request(struct wr *w);

enum introduction_verdict introduction_judge(struct bytes message);

#endif
