// SPDX-License-Identifier: MIT
/*
 * web_files.c - the files of the page, which are compiled into the program
 *
 * The page therefore always matches its server, also during an upgrade, and no path from a request
 * reaches the file system.  data/web/Makefile.inc lists the files in web_files.inc, for #embed.
 */
#include "cli/web/web_files.h"

#include "web_files.inc"

#define FILE_ROW(path, array) {path, array, sizeof(array)},

static const struct {
	const char *path;
	const uint8_t *contents;
	size_t len;
} files[] = {WEB_FILES(FILE_ROW)};

static const char *type_of(const char *path)
{
	static const char *const types[][2] = {{".html", "text/html; charset=utf-8"},
					       {".css", "text/css; charset=utf-8"},
					       {".js", "text/javascript; charset=utf-8"},
					       {".svg", "image/svg+xml"}};

	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (strstr(path, types[i][0]))
			return types[i][1];
	return "application/octet-stream";
}

struct http_reply web_files_get(const char *path)
{
	if (strcmp(path, "/") == 0)
		path = "/index.html";
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		if (strcmp(files[i].path, path) != 0)
			continue;
		char *body = malloc(files[i].len);

		if (body)
			memcpy(body, files[i].contents, files[i].len);
		return (struct http_reply){.status = 200,
					   .type = type_of(files[i].path),
					   .body = body,
					   .len = files[i].len};
	}
	return http_text(404, "not found");
}
