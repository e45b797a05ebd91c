/* SPDX-License-Identifier: MIT */
/* ciphers.h - run a group of cmocka tests once for each library that codec/aead can use */
#ifndef CIPHERS_H
#define CIPHERS_H

#include "codec/aead.h"

/* Evaluates to nonzero if a test failed. */
#define RUN_WITH_EACH_CIPHER(tests)                                                                \
	(cmocka_run_group_tests_name("libsodium", tests, NULL, NULL) ||                            \
	 (aead_use_gcrypt(true) && cmocka_run_group_tests_name("libgcrypt", tests, NULL, NULL)))

#endif
