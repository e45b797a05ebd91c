// SPDX-License-Identifier: MIT
/*
 * fuzz_web.c - no request adds an option to a command, and no name reaches the page unescaped
 *
 * The input is the name of an action, a newline, and its JSON.  The whole input also serves as a
 * file's name and contents, and as a path, a link and a Range header.  The name and the JSON are
 * also a call from the listener to its parent.
 */
#include "base/escape.h"
#include "base/name_key.h"
#include "base/text.h"
#include "cli/http/http_syntax.h"
#include "cli/web/web_action.h"
#include "cli/web/web_download.h"
#include "cli/web/web_gate.h"
#include "cli/web/web_receive.h"
#include "cli/web/web_text.h"
#include "cli/web/web_zip.h"
#include "os/field.h"
#include "os/paths.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool starts_with(const char *text, const char *prefix)
{
	return bytes_prefix(bytes_text(text), bytes_text(prefix));
}

/* Return true for an option or a subcommand that the page may pass. */
static bool is_known(const char *word)
{
	const struct bytes name = {(const uint8_t *)word, strcspn(word, "=")};

	if (text_is_one_of(name, "--at --keep --role --older-than --up --down --lan-up --lan-down "
				 "--helper --make-owner --to --from"))
		return true;
	return text_is_one_of(bytes_text(word),
			      "--yes --print --revoke --json --merge --dry-run --on-demand --adopt "
			      "--file=- --checked --keep-files --force --restore --unused --owner "
			      "--paper --replace --short get set unset start");
}

static void check_arguments(const json_t *arguments)
{
	bool has_separator = false;

	for (size_t i = 1; i < json_array_size(arguments); i++) {
		const json_t *argument = json_array_get(arguments, i);
		const char *word = json_string_value(argument);

		assert(word[0] && strlen(word) == json_string_length(argument));
		has_separator |= strcmp(word, "--") == 0;
		assert(has_separator || is_known(word));
	}
	assert(has_separator == (arguments != NULL));
}

/* Check that escaping a string again would change nothing but the allowed characters. */
static void check_safe(const char *text, const char *allowed)
{
	for (struct bytes rest = bytes_text(text); rest.len;) {
		const char *at = (const char *)rest.at;
		char safe[ESCAPE_CHAR_MAX];

		(void)escape_next_in_name(bytes_text(text), &rest, safe);
		assert(starts_with(at, safe) || strchr(allowed, *at));
	}
}

static void check_name(const char *bytes, size_t len)
{
	json_t *answer = json_pack("{s:o, s:o}", "name", json_stringn_nocheck(bytes, len), "lines",
				   json_stringn_nocheck(bytes, len));

	web_text_escape(answer);
	check_safe(field_text(answer, "name"), "");
	check_safe(field_text(answer, "lines"), "\t\r\n");
	char *back = web_text_from_hex(json_object_get(answer, "name_hex"));

	assert((back != NULL) == (len < PATHS_ENTRY_MAX && !memchr(bytes, 0, len)));
	assert(!back || (strlen(back) == len && memcmp(back, bytes, len) == 0));
	struct wr encoded = {0};

	http_syntax_file_name(back ? back : "", &encoded);
	for (size_t i = 0; i + 1 < encoded.len; i++)
		assert(encoded.at[i] > ' ' && encoded.at[i] < 0x7f &&
		       !strchr("\"';,/\\?#", encoded.at[i]));
	wr_reset(&encoded);
	web_zip_name(back ? back : "", &encoded);
	wr_u8(&encoded, 0);
	for (size_t i = 0; i + 1 < encoded.len; i++)
		assert(encoded.at[i] >= ' ' && encoded.at[i] != '\\');
	wr_fini(&encoded);
	free(back);
	json_decref(answer);
}

static void check_received_name(const char *sent)
{
	char *name = web_receive_name(sent);

	assert(name);
	if (web_receive_judge(&(struct web_receive_facts){.name = name}) == WEB_RECEIVE_ACCEPTED) {
		assert(name[0] && name[0] != '.' && strlen(name) <= NAME_BYTES_MAX);
		for (const char *at = name; *at; at++)
			assert((uint8_t)*at >= ' ' && !strchr("/\\", *at));
	}
	free(name);
}

static void check_headers(const char *text, uint64_t size)
{
	const struct http_syntax_range range = http_syntax_range(text, size);
	char host[HTTP_SYNTAX_HOST_MAX];
	uint64_t port;
	struct http_syntax_network network;

	assert(range.offset <= size && range.length <= size - range.offset);
	assert(range.status == 200 ? range.length == size
				   : (range.status == 206) == (range.length > 0));
	assert(!http_syntax_address(text, host, &port) || port <= UINT16_MAX);
	assert(!http_syntax_network(text, &network) || http_syntax_is_in(text, &network));
	json_decref(web_download_parse(text));
}

static void check_path(const char *path)
{
	char folder[] = "docs";
	const struct web_access_share share = {.folders = (const char *[]){folder}, .count = 1};
	struct wr folded = {0}, key = {0};

	if (web_access_covers(&(struct web_access){.share = &share}, path))
		assert((strcmp(path, folder) == 0 || starts_with(path, "docs/")) &&
		       !strstr(path, "/../") && strcmp(basename(path), "..") != 0);
	name_key_fold(bytes_text(path), &folded);
	assert(!folded.bad && strlen((const char *)folded.at) + 1 == folded.len);
	name_key_natural((const char *)folded.at, &key);
	assert(!key.bad && strlen((const char *)key.at) + 1 == key.len);
	wr_fini(&folded);
	wr_fini(&key);
}

/* No credential can be made up, and a login with --uploads gets no more than that. */
static void check_gate(const char *method, json_t *parameters)
{
	char folder[] = "docs";
	struct web_access_share share = {.folders = (const char *[]){folder},
					 .count = 1,
					 .uploads = true,
					 .links = true,
					 .login_ms = INT64_MAX};
	json_auto_t *standing = json_pack("{s:[{s:s, s:{s:s}}]}", "folders", "name", folder, "self",
					  "role", "writer");
	struct web_call call = {.access = &(struct web_access){.share = &share},
				.method = method,
				.credential = field_text(parameters, "credential"),
				.parameters = parameters,
				.has_password = true,
				.standing = &standing};
	const bool is_public = text_is_one_of(bytes_text(method),
					      "certificate admit login link_open link_contents "
					      "receive_open receive_check receive_upload "
					      "renewal_secret");

	(void)setenv("PEERFS_HOME", "/proc/nonexistent", 1); /* Even root cannot create it. */
	web_gate_identify(&call);
	assert(web_gate_refusal(&call) || is_public);
	const struct web_access_signature token = web_access_sign(&call.key, "login");

	call.credential = token.text;
	share.links = false;
	web_gate_identify(&call);
	assert(web_call_may(&call, call.login, folder, true) == EXIT_DONE);
	if (web_gate_refusal(&call) || is_public ||
	    text_is_one_of(bytes_text(method), "sign logout overview"))
		return;
	assert(text_is_one_of(bytes_text(method),
			      "file_info past_read list list_sorted list_entry search versions "
			      "changes may_upload upload_check upload upload_directory mkdir"));
	char *path = web_text_from_hex(json_object_get(parameters, "path_hex"));

	assert(path && paths_is_within(path, folder) && !json_object_get(parameters, "path"));
	free(path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *input = size ? (const char *)data : "";
	const char *newline = memchr(input, '\n', size);
	const size_t name_len = newline ? (size_t)(newline - input) : size;
	char *name = strndup(input, name_len);
	json_t *request = json_loadb(input + name_len, size - name_len, 0, NULL);

	assert(name);
	json_t *arguments = web_action_arguments(name, request);

	check_arguments(arguments);
	check_name(input, size);
	check_received_name(name);
	check_headers(name, size);
	check_path(name);
	check_gate(name, request);
	web_text_escape(request); /* as if the daemon had sent it */
	json_decref(arguments);
	json_decref(request);
	free(name);
	return 0;
}
