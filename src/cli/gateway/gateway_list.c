// SPDX-License-Identifier: MIT
/* gateway_list.c - see gateway_list.h */
#include "cli/gateway/gateway_list.h"
#include "base/hash.h"
#include "cli/client/client.h"
#include "cli/gateway/gateway_address.h"
#include "cli/gateway/web_state.h"
#include "cli/term/output.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/field.h"
#include <inttypes.h>
#include <sys/file.h>

#define KIND "gateways"
#define LASTING "on"

int gateway_list_enter(const json_t *entry)
{
	char name[32] = LASTING;

	/* The next gateway at this address replaces the entry. */
	if (!field_flag(entry, "lasting"))
		(void)snprintf(name, sizeof(name), "%016" PRIx64,
			       hash_xxh(bytes_text(field_text(entry, "host")),
					field_number(entry, "port")));
	json_auto_t *stored = web_state_get_json(nullptr, KIND, name);

	/* A gateway that has run before needs no free space. */
	if (!json_equal(stored, entry) && web_state_put_json(nullptr, KIND, name, entry))
		return -1;
	auto_fd dir = web_state_open(nullptr, KIND, false);
	const int fd = openat(dir, name, O_RDWR | O_CLOEXEC);
	struct flock lock = {.l_type = F_RDLCK};

	(void)fcntl(fd, F_OFD_SETLK, &lock);
	return fd;
}

void gateway_list_forget_lasting(void)
{
	(void)web_state_remove(nullptr, KIND, LASTING);
}

static bool is_locked(int dir, const char *name)
{
	auto_fd fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
	struct flock lock = {.l_type = F_WRLCK};

	return fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static json_t *address_of(const json_t *entry)
{
	return gateway_address_now(
		(struct gateway_place){.proxy = field_text(entry, "proxy"),
				       .host = field_text(entry, "host"),
				       .port = (unsigned)field_number(entry, "port"),
				       .certified_name = field_text(entry, "name")});
}

json_t *gateway_list_all(void)
{
	auto_dirlist list = dirlist_take(web_state_open(nullptr, KIND, false));
	json_t *all = json_array();

	while (dirlist_next(&list)) {
		if (strchr(list.name, '.')) /* a temporary file */
			continue;
		json_auto_t *entry = web_state_get_json(nullptr, KIND, list.name);

		if (!json_is_object(entry))
			continue;
		field_set_flag(entry, "running", is_locked(list.fd, list.name));
		(void)json_object_update_new(entry, address_of(entry));
		(void)json_array_insert(
			all, field_flag(entry, "lasting") ? 0 : json_array_size(all), entry);
	}
	return all;
}

bool gateway_list_serves(const json_t *entry, const char *folder)
{
	const json_t *name;
	size_t i;

	json_array_foreach(json_object_get(entry, "folders"), i, name)
	{
		if (json_is_string(name) && strcmp(json_string_value(name), folder) == 0)
			return true;
	}
	return false;
}

json_t *gateway_list_find(const char *folder)
{
	json_auto_t *all = gateway_list_all();
	json_t *entry;
	size_t i;

	json_array_foreach(all, i, entry)
	{
		if (field_flag(entry, "running") && (!folder || gateway_list_serves(entry, folder)))
			return json_incref(entry);
	}
	return nullptr;
}

enum exits gateway_list_need(const char *folder, json_t **ret)
{
	*ret = gateway_list_find(folder);
	if (*ret)
		return EXIT_DONE;
	json_auto_t *other = gateway_list_find(nullptr);

	if (!other)
		return client_fail(
			EXIT_REFUSED,
			"no gateway runs on this computer. To start one, run: peerfs web "
			"on %s",
			folder ? output_quote(folder) : "FOLDER");
	return client_fail(EXIT_REFUSED,
			   "the gateway does not serve \"%s\". To add it, name it with the other "
			   "folders: peerfs web on FOLDER...",
			   folder);
}

void gateway_list_explain(const json_t *entry)
{
	if (field_is(entry, "reach", "computer"))
		output_say("This address works only on this computer.");
	if (field_is(entry, "reach", "home"))
		output_say(
			"This address works only at home: in this computer's network, or through "
			"a VPN to it.");
	if (!field_flag(entry, "self_signed"))
		return;
	output_say("A browser warns about the certificate, and may do so again each week. Continue "
		   "only if it shows this SHA-256 fingerprint:");
	output_say("  %s", field_text(entry, "fingerprint"));
}
