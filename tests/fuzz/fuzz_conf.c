// SPDX-License-Identifier: MIT
/*
 * fuzz_conf.c - any file is a configuration or is refused; what is set in one is what is read
 *
 * The input is the file; behind a NUL, a key; behind another, its value.
 */
#include "config/conf.h"
#include "site.h"
#include <stdlib.h>

static void ignore(void *arg, unsigned line, const char *text)
{
	(void)arg, (void)line;
	assert(text[0]);
}

static bool loads(const char *file)
{
	char why[CONF_WHY] = "";
	struct conf c;
	const bool does = !conf_load(file, &c, why, sizeof(why));

	assert(does == !conf_check(file, &(struct conf_listener){ignore, ignore, NULL}) &&
	       (does || why[0]));
	if (does)
		conf_free(&c);
	return does;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char file[PATHS_MAX], why[CONF_WHY], first[PATHS_MAX], second[PATHS_MAX];
	char *text = calloc(1, size + 3);

	assert(text);
	memcpy(text, data, size);
	const char *key = text + strlen(text) + 1, *value = key + strlen(key) + 1;

	site_path("peerfs.conf", file);
	site_write(file, (struct bytes){data, size});
	(void)loads(file);
	site_write(file, bytes_text(text));
	if (loads(file) && !conf_set(file, key, value[0] ? value : NULL, why, sizeof(why))) {
		assert(loads(file));
		if (value[0]) {
			OK(conf_get(file, key, first, sizeof(first), why, sizeof(why)));
			OK(conf_validate(key, value, second, why, sizeof(why)));
			assert(strcmp(first, second) == 0);
			OK(conf_validate(key, first, second, why, sizeof(why)));
			assert(strcmp(first, second) == 0);
			site_write(file, bytes_text(""));
			OK(conf_set(file, key, value, why, sizeof(why)));
			OK(conf_get(file, key, second, sizeof(second), why, sizeof(why)));
			assert(strcmp(first, second) == 0);
		}
	}
	free(text);
	return 0;
}
