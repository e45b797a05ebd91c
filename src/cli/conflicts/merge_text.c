// SPDX-License-Identifier: MIT
/*
 * merge_text.c - three-way merge of text files with diff3
 *
 * diff3 gets each line with a digit in front that stands for its line end.  So no line of a file
 * can be mistaken for a conflict marker, and all kinds of line end work.  The encoding, and whether
 * the last line has an end, are merged separately from the lines.
 */
#include "cli/conflicts/merge_text.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "os/fdio.h"
#include "os/program.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

static const char *const line_ends[] = {"\n", "\r\n", "\r"};

struct input {
	struct text_encoding encoding;
	bool is_utf8; /* it has characters outside ASCII, and all are valid */
	bool is_8bit; /* it has bytes that are not UTF-8 */
	bool lacks_end; /* of its last line */
	struct wr text;
};

static bool decode(struct bytes file, struct input *in)
{
	in->encoding = text_detect(file);
	if (text_decode(file, &in->text) || in->text.bad)
		return false;
	for (struct bytes rest = wr_view(&in->text); rest.len;) {
		uint32_t c = 0;
		const size_t len = text_next_char(rest, &c);

		if (len && c < ' ' && (c < '\t' || c > '\r') && c != '\033')
			return false;
		in->is_8bit |= !len;
		in->is_utf8 = (in->is_utf8 || len > 1) && !in->is_8bit;
		in->lacks_end = rest.at[0] != '\n' && rest.at[0] != '\r';
		rest = text_after(rest, len ? len : 1);
	}
	return true;
}

/* Return the digit for the bytes between a line and the rest, or fallback if there are none. */
static uint8_t end_of(struct bytes line, struct bytes rest, uint8_t fallback)
{
	const struct bytes end = {line.at + line.len, (size_t)(rest.at - line.at) - line.len};

	for (size_t i = 0; i < ARRAY_LEN(line_ends); i++)
		if (bytes_equal(end, bytes_text(line_ends[i])))
			return (uint8_t)('0' + i);
	return fallback;
}

/* Return a descriptor with the lines of a text, for diff3 to inherit, or -1. */
static int write_lines(struct bytes text, uint8_t end)
{
	auto_fd fd = memfd_create("merge", MFD_CLOEXEC);
	auto_wr out = {0};

	for (struct bytes line; text_next_line(&text, &line);) {
		end = end_of(line, text, end);
		wr_u8(&out, end);
		wr_bytes(&out, line);
		wr_u8(&out, '\n');
	}
	return out.bad || fdio_write(fd, &(struct iovec){out.at, out.len}, 1, 0)
		       ? -1
		       : fcntl(fd, F_DUPFD, 3);
}

static bool run_diff3(const struct input in[3], struct wr *ret)
{
	char paths[3][32], message[256];
	const char *argv[] = {"diff3",  "-amA",   "-Lfirst", "-Lbase", "-Lsecond",
			      paths[1], paths[0], paths[2],  NULL};
	int fds[3];
	uint8_t end = '0'; /* for a text that has no line end at all */

	for (size_t i = 0; i < 3; i++) {
		struct bytes rest = wr_view(&in[i].text), line;

		end = text_next_line(&rest, &line) ? end_of(line, rest, end) : end;
	}
	for (size_t i = 0; i < 3; i++) {
		fds[i] = write_lines(wr_view(&in[i].text), end);
		(void)snprintf(paths[i], sizeof(paths[i]), "/proc/self/fd/%d", fds[i]);
	}
	const int code = program_run(argv, NULL, ret, message, sizeof(message));

	for (size_t i = 0; i < 3; i++)
		fdio_cleanup(&fds[i]);
	return code == 0 || (code == 1 && ret->len);
}

/* Move the lines before the next marker from *output to *ret. */
static void take_lines(struct bytes *output, struct wr *ret)
{
	struct bytes line;

	while (output->len && output->at[0] >= '0' && output->at[0] <= '2' &&
	       text_next_line(output, &line)) {
		wr_bytes(ret, text_after(line, 1));
		wr_bytes(ret, bytes_text(line_ends[line.at[0] - '0']));
	}
}

/* If *output starts with a marker, remove it, and move the lines after it to *ret. */
static bool take_section(struct bytes *output, const char *marker, struct wr *ret)
{
	if (!bytes_prefix(*output, bytes_text(marker)))
		return false;
	*output = text_after(*output, strlen(marker));
	take_lines(output, ret);
	return !ret->bad;
}

bool merge_text_parse(struct bytes output, struct wr *ret)
{
	auto_wr base = {0}, first = {0}, second = {0};

	take_lines(&output, ret);
	while (take_section(&output, "<<<<<<< base\n", &base)) /* both sides made this change */
		if (!take_section(&output, "=======\n", ret) ||
		    !take_section(&output, ">>>>>>> second\n", ret))
			return false;
	if (!output.len)
		return true;
	/* The only acceptable conflict replaces nothing, and is at the end. */
	if (!take_section(&output, "<<<<<<< first\n", &first) ||
	    !take_section(&output, "||||||| base\n=======\n", &second) ||
	    !bytes_equal(output, bytes_text(">>>>>>> second\n")))
		return false;
	/* An addition with which the other one starts is kept once, like two equal ones. */
	const bool first_has_all = bytes_prefix(wr_view(&first), wr_view(&second));

	if (first_has_all || !bytes_prefix(wr_view(&second), wr_view(&first)))
		wr_bytes(ret, wr_view(&first));
	if (!first_has_all)
		wr_bytes(ret, wr_view(&second));
	return true;
}

static const char *merge(const struct input in[3], struct wr *ret)
{
	const struct text_encoding was = in[0].encoding, first = in[1].encoding;
	const bool first_converted = first.unit_size != was.unit_size ||
				     first.big_endian != was.big_endian ||
				     first.has_mark != was.has_mark;
	auto_wr output = {0}, text = {0};

	if ((in[1].is_8bit || in[2].is_8bit) &&
	    (in[1].is_utf8 || in[2].is_utf8 || first.has_mark != in[2].encoding.has_mark))
		return "the sides have different character encodings";
	if (!run_diff3(in, &output))
		return "diff3 (package diffutils) is missing or has failed";
	if (!merge_text_parse(wr_view(&output), &text))
		return "the edits overlap or are on adjacent lines";
	if (in[in[1].lacks_end != in[0].lacks_end ? 1 : 2].lacks_end) {
		text.len -= text.len && text.at[text.len - 1] == '\n';
		text.len -= text.len && text.at[text.len - 1] == '\r';
	}
	if (!text_encode(wr_view(&text), in[first_converted ? 1 : 2].encoding, ret))
		return "the sides have different character encodings";
	return text.bad || ret->bad ? "out of memory" : NULL;
}

const char *merge_text_run(const struct bytes files[3], struct wr *ret)
{
	struct input in[3] = {0};
	const bool is_text =
		decode(files[0], &in[0]) && decode(files[1], &in[1]) && decode(files[2], &in[2]);
	const char *refusal = is_text ? merge(in, ret) : "it is a binary file";

	for (size_t i = 0; i < 3; i++)
		wr_fini(&in[i].text);
	return refusal;
}
