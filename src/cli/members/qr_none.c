// SPDX-License-Identifier: MIT
/* qr_none.c - qr.h in a build without libqrencode */
#include "cli/client/client.h"
#include "cli/members/qr.h"

enum exits qr_check(void)
{
	return client_fail(EXIT_USAGE,
			   "cannot show a QR code: peerfs was built without libqrencode. Run: "
			   "peerfs invite FOLDER --print | qrencode -t UTF8");
}

enum exits qr_draw(const char *text)
{
	(void)text;
	return qr_check();
}

json_t *qr_rows(const char *text)
{
	(void)text;
	return NULL;
}
