/* SPDX-License-Identifier: MIT */
/*
 * s3_sources.h - the places where the AWS tools look for credentials and options
 *
 * These are the environment, the credentials file and the config file.  Sources that need a network
 * or another program (instance metadata, single sign-on, roles) are never used.
 */
#ifndef S3_SOURCES_H
#define S3_SOURCES_H

#include "base/wr.h"
#include "bucket/s3_why.h"

#define S3_SOURCES_PATH_MAX 1024

struct s3_source_file {
	char path[S3_SOURCES_PATH_MAX];
	struct wr text; /* empty if there is no file */
	char unreadable[S3_WHY_MAX]; /* the message, if the file exists but cannot be read */
};

struct s3_sources {
	const char *profile;
	bool profile_is_option; /* its keys then take precedence over those in the environment */
	bool profile_is_chosen; /* by the option or the environment */
	struct s3_source_file files[2]; /* credentials, config */
};

/* A value and the name of its source, for messages.  Empty if no source has it. */
struct s3_value {
	struct bytes text;
	const char *name;
	const char *file; /* or NULL */
};

struct s3_keys {
	struct s3_value access_key, secret_key, session_token;
};

/* Read the files.  profile is the option, or NULL.  Call s3_sources_fini() afterwards. */
void s3_sources_open(struct s3_sources *s, const char *profile);
void s3_sources_fini(struct s3_sources *s);

/* Return the first that is set: one of the variables, a list that ends with NULL, or the key of
 * the profile. */
struct s3_value s3_sources_find(const struct s3_sources *s, const char *const variables[],
				const char *key);

/* Find the endpoint: in the environment, in the profile's [services] section, or in the profile.
 * It is empty if none is set.  ERR_INVAL: a file or section that may set it cannot be read. */
MUST_USE enum err s3_sources_endpoint(const struct s3_sources *s, struct s3_value *ret,
				      char why[S3_WHY_MAX]);

/* Find the credentials.  ERR_NOENT: there are none.  ERR_INVAL: they are incomplete or cannot be
 * read, or the chosen profile has none. */
MUST_USE enum err s3_sources_keys(const struct s3_sources *s, struct s3_keys *ret,
				  char why[S3_WHY_MAX]);

/* Read a text file or a pipe, in any encoding, into out.  A leading ~/ is the home directory. */
MUST_USE enum err s3_sources_read(const char *path, struct wr *out, char why[S3_WHY_MAX]);

/* Erase and free a buffer that held secrets. */
void s3_sources_erase(struct wr *text);

#endif
