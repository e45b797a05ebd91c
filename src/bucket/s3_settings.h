/* SPDX-License-Identifier: MIT */
/*
 * s3_settings.h - the address of a bucket and the credentials for it
 *
 * The peerfs command gathers them and saves them as DIR/settings, where DIR is the directory "s3"
 * of a store.  peerfs-s3 loads them.  The daemon needs neither.
 *
 * A function that fails writes a message for the user to why.  It is safe to print, and contains no
 * secret.
 */
#ifndef S3_SETTINGS_H
#define S3_SETTINGS_H

#include "bucket/s3_values.h"
#include "bucket/s3_why.h"

#define S3_SETTINGS_FILE "settings"
#define S3_SETTINGS_WHY S3_WHY_MAX
#define S3_SETTINGS_URL_MAX 672
#define S3_SETTINGS_NO_PROXY "none"

struct s3_settings {
	char bucket[S3_BUCKET_MAX];
	char prefix[S3_PREFIX_MAX]; /* may be empty; no slash at either end */
	char endpoint[S3_ENDPOINT_MAX]; /* "https://HOST[:PORT]" or "http://..."; empty for AWS */
	char region[S3_REGION_MAX]; /* never empty; the server may correct it */
	enum s3_addressing addressing;
	char access_key[256];
	char secret_key[256];
	char *proxy; /* may have a password; NULL: the environment applies */
	char *no_proxy; /* or NULL */
	char *session_token; /* or NULL.  Credentials that have one expire. */
	char *ca; /* certificates in PEM form that replace those of the system, or NULL */
};

/* The user's arguments.  Each is NULL if it was not given. */
struct s3_options {
	const char *url; /* s3://BUCKET/PREFIX; required */
	const char *endpoint; /* --endpoint */
	const char *region; /* --region */
	const char *ca_file; /* --ca-file */
	const char *addressing; /* --addressing: auto, path or virtual */
	const char *profile; /* --profile */
};

/*
 * Build settings from the options, the AWS environment variables, and the AWS credentials and
 * config files, in that order of precedence.  This uses no network.
 *
 * saved may be NULL.  If it names the same bucket, it supplies the credentials if no others are
 * found.  Unless the options give another endpoint, it also supplies the endpoint, region,
 * certificates, proxy and addressing that they do not give.
 *
 * ERR_INVAL: a value is invalid.  ERR_NOENT: there are no credentials.  After success, call
 * s3_settings_fini().
 */
MUST_USE enum err s3_settings_gather(const struct s3_options *options,
				     const struct s3_settings *saved, struct s3_settings *ret,
				     char why[S3_SETTINGS_WHY]);

/* Replace dir/settings atomically and durably, with mode 0600.  Creates dir with mode 0700; its
 * parent must exist.  A running peerfs-s3 uses the new settings from the next request on. */
MUST_USE enum err s3_settings_save(const char *dir, const struct s3_settings *s,
				   char why[S3_SETTINGS_WHY]);

/* Read dir/settings.  ERR_NOENT: there are none.  After success, call s3_settings_fini(). */
MUST_USE enum err s3_settings_load(const char *dir, struct s3_settings *ret,
				   char why[S3_SETTINGS_WHY]);

/* Decode the contents of a settings file, as s3_settings_load() does. */
MUST_USE enum err s3_settings_decode(struct bytes file, struct s3_settings *ret,
				     char why[S3_SETTINGS_WHY]);

/* Delete dir/settings durably, which ends peerfs-s3.  It is no error if there are none. */
MUST_USE enum err s3_settings_remove(const char *dir, char why[S3_SETTINGS_WHY]);

/* Write "s3://BUCKET/PREFIX", or "s3://BUCKET" if the prefix is empty. */
void s3_settings_url(const struct s3_settings *s, char ret[S3_SETTINGS_URL_MAX]);

/* Return true if both name the same endpoint, bucket and prefix. */
bool s3_settings_same_place(const struct s3_settings *a, const struct s3_settings *b);

/* Erase the secrets and free the memory.  Accepts a zeroed struct. */
void s3_settings_fini(struct s3_settings *s);

#endif
