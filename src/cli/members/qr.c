// SPDX-License-Identifier: MIT
/* qr.c - see qr.h.  A character is two modules, one above the other. */
#include "cli/members/qr.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include <qrencode.h>
#include <string.h>
#include <unistd.h>

#define MARGIN 4 /* modules: the standard's quiet zone */
#define WIDTH_MAX 177 /* modules of the largest code */

static unsigned is_dark(const QRcode *q, int x, int y)
{
	return x >= 0 && y >= 0 && x < q->width && y < q->width && q->data[y * q->width + x] & 1;
}

enum exits qr_draw(const char *text)
{
	static const char *const blocks[] = {" ", "\u2580", "\u2584", "\u2588"};
	QRcode *q = QRcode_encodeString8bit(text, 0, QR_ECLEVEL_L);
	FILE *to = output_is_json() ? stderr : stdout;
	const bool colours = isatty(fileno(to)); /* dark on light, whatever the terminal's are */

	if (!q)
		return client_fail(EXIT_FAILED, "cannot create the QR code: %s", strerror(errno));
	for (int y = -MARGIN; y < q->width + MARGIN; y += 2) {
		(void)fputs(colours ? "\033[30;107m" : "", to);
		for (int x = -MARGIN; x < q->width + MARGIN; x++)
			(void)fputs(blocks[is_dark(q, x, y) + 2 * is_dark(q, x, y + 1)], to);
		(void)fputs(colours ? "\033[0m\n" : "\n", to);
	}
	QRcode_free(q);
	return EXIT_DONE;
}

json_t *qr_rows(const char *text)
{
	QRcode *q = QRcode_encodeString8bit(text, 0, QR_ECLEVEL_L);

	if (!q)
		return NULL;
	json_t *rows = json_array();

	for (int y = 0; y < q->width; y++) {
		char row[WIDTH_MAX];

		for (int x = 0; x < q->width; x++)
			row[x] = is_dark(q, x, y) ? '1' : '0';
		(void)json_array_append_new(rows, json_stringn(row, (size_t)q->width));
	}
	QRcode_free(q);
	return rows;
}
