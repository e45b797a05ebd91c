/* SPDX-License-Identifier: MIT */
/* fake_suite.h - fast and insecure cryptography, for tests with many devices */
#ifndef FAKE_SUITE_H
#define FAKE_SUITE_H

/* Choose the suite for the whole process.  Neither suite accepts the other's output. */
void seal_use_fake(bool on);

#endif
