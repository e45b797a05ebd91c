/* SPDX-License-Identifier: MIT */
/* web_files.h - the files of the page, which are compiled into the program */
#ifndef WEB_FILES_H
#define WEB_FILES_H

#include "cli/http/http.h"

/* Reply with the file of data/web that a request's path names, or with status 404. */
struct http_reply web_files_get(const char *path);

#endif
