// SPDX-License-Identifier: MIT
/* web_outcome.c - see web_outcome.h */
#include "cli/web/web_outcome.h"
#include "cli/web/web_access.h"
#include "os/field.h"
#include <pthread.h>

#define LINKS_MAX 32 /* more than the downloads that may run at once */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static json_t *states; /* by signature, the oldest first */

/* A browser may encode the rest of a link differently.  On a gateway, the login's id follows. */
static bool get_signature(const char *link, char ret[WEB_ACCESS_SIGNATURE_LEN + 1])
{
	const char *start = strstr(link, WEB_ACCESS_FILE);

	if (!start)
		return false;
	start += strlen(WEB_ACCESS_FILE);
	if (strspn(start, "0123456789abcdef") < WEB_ACCESS_SIGNATURE_LEN)
		return false;
	memcpy(ret, start, WEB_ACCESS_SIGNATURE_LEN);
	ret[WEB_ACCESS_SIGNATURE_LEN] = 0;
	return true;
}

json_t *web_outcome_get(const char *link)
{
	char key[WEB_ACCESS_SIGNATURE_LEN + 1];

	if (!get_signature(link, key))
		return json_pack("{s:b}", "ended", true);
	(void)pthread_mutex_lock(&mutex);
	if (!states)
		states = json_object();
	if (!json_object_get(states, key))
		field_set(states, key, json_object());
	json_t *state = json_deep_copy(json_object_get(states, key));

	if (field_flag(state, "ended"))
		(void)json_object_del(states, key);
	if (json_object_size(states) > LINKS_MAX) /* Its page was probably closed. */
		(void)json_object_del(states, json_object_iter_key(json_object_iter(states)));
	(void)pthread_mutex_unlock(&mutex);
	return state;
}

void web_outcome_set(const char *link, json_t *take_state)
{
	char key[WEB_ACCESS_SIGNATURE_LEN + 1];

	(void)pthread_mutex_lock(&mutex);
	const json_t *before = get_signature(link, key) ? json_object_get(states, key) : NULL;

	/* A browser repeats a download that has failed, which must not hide the reason. */
	if (before && !json_object_get(before, "error"))
		(void)json_object_set(states, key, take_state);
	json_decref(take_state);
	(void)pthread_mutex_unlock(&mutex);
}
