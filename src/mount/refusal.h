/* SPDX-License-Identifier: MIT */
/* refusal.h - advice for a mount that the system has refused */
#ifndef REFUSAL_H
#define REFUSAL_H

/* Return sentences to append to the error, starting with ". ", or "" if no cause is known. */
const char *refusal_advice(const char *dir);

#endif
