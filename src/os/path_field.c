// SPDX-License-Identifier: MIT
/* path_field.c - see path_field.h */
#include "os/path_field.h"
#include "base/escape.h"
#include "base/ids.h"
#include <stdio.h>
#include <stdlib.h>

bool path_field_is_utf8(const char *text)
{
	json_auto_t *string = json_string(text);

	return string != nullptr;
}

json_t *path_field_hex(const char *text)
{
	char *hex = malloc(2 * strlen(text) + 1);

	if (!hex)
		return nullptr;
	ids_hex(bytes_text(text), hex);
	json_t *string = json_string(hex);

	free(hex);
	return string;
}

json_t *path_field_put(json_t *object, const char *key, const char *path)
{
	char key_hex[32];

	if (path_field_is_utf8(path)) {
		field_set_text(object, key, path);
		return object;
	}
	(void)snprintf(key_hex, sizeof(key_hex), "%s_hex", key);
	json_t *hex = path_field_hex(path);

	field_set(object, key_hex, hex ? hex : json_string(""));
	return object;
}

bool path_field_get(const json_t *object, const char *key, char *ret, size_t room)
{
	char key_hex[32];
	const char *text = json_string_value(json_object_get(object, key));

	(void)snprintf(key_hex, sizeof(key_hex), "%s_hex", key);
	const char *hex = json_string_value(json_object_get(object, key_hex));

	if (!hex)
		return text && snprintf(ret, room, "%s", text) < (int)room;
	size_t len = strlen(hex) / 2;

	if (len >= room || !ids_unhex(hex, (uint8_t *)ret, len))
		return false;
	ret[len] = 0;
	return true;
}

json_t *path_field_escape(const char *text)
{
	json_t *string = json_string(text);

	if (string)
		return string;
	const size_t size = strlen(text) * ESCAPE_CHAR_MAX + 1;
	char *safe = malloc(size);

	if (!safe)
		return nullptr;
	string = json_stringn(safe, escape_text(bytes_text(text), safe, size));
	free(safe);
	return string;
}
