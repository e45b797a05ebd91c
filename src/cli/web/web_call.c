// SPDX-License-Identifier: MIT
/* web_call.c - see web_call.h */
#include "cli/web/web_call.h"
#include "cli/gateway/web_state.h"

/* The id of a login with the password is its time, whose first digit is 0. */
bool web_call_is_personal(const char *login)
{
	return login[0] && login[0] != '0';
}

const struct hash *web_call_key(const struct web_call *call, const char *login)
{
	return web_call_is_personal(login) ? &call->own_key : &call->key;
}

enum exits web_call_may(const struct web_call *call, const char *login, const char *path,
			bool writes)
{
	(void)writes; /* The password gives every role. */
	if (!call->has_password || web_call_is_personal(login))
		return EXIT_NO_SUCH;
	if (web_state_find(&call->key, "logouts", login) != ERR_NOENT)
		return EXIT_NO_SUCH;
	return web_access_covers(call->access, path) ? EXIT_DONE : EXIT_NO_SUCH;
}
