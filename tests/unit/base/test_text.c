// SPDX-License-Identifier: MIT
/* test_text.c - text as editors and mail programs leave it: encodings, ignore files, invitations
 * and codes */
#include "base/ignore.h"
#include "base/text.h"
#include "codec/pasted.h"
#include "codec/words.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define LITERAL(text) ((struct bytes){(const uint8_t *)(text), sizeof(text) - 1})

static void decodes(struct bytes file, struct bytes expected, const char *cause)
{
	struct wr text = {0};
	const char *problem = text_decode(file, &text);

	assert_true(cause ? problem && strstr(problem, cause) : !problem);
	assert_true(bytes_equal(wr_view(&text), expected));
	wr_fini(&text);
}

static void test_decoding(void **state)
{
	(void)state;
	decodes(LITERAL(""), LITERAL(""), NULL);
	decodes(LITERAL("\xef\xbb\xbfx\xe4\r"), LITERAL("x\xe4\r"), NULL);
	decodes(LITERAL("\xff\xfex\0\xe4\0\x3d\xd8\xbb\xdc"), LITERAL("x\xc3\xa4\xf0\x9f\x92\xbb"),
		NULL);
	decodes(LITERAL("\xfe\xff\0x\x20\xac"), LITERAL("x\xe2\x82\xac"), NULL);
	decodes(LITERAL("\xff\xfe\0\0x\0\0\0"), LITERAL("x"), NULL);
	decodes(LITERAL("x\0y\0\n\0"), LITERAL("xy\n"), NULL);
	decodes(LITERAL("\0x\0y\0\n"), LITERAL("xy\n"), NULL);
	decodes(LITERAL("\xff\xfex\0y"), LITERAL("x"), "middle of a character");
	decodes(LITERAL("\xff\xfe\x3d\xd8x\0"), LITERAL("\xef\xbf\xbdx"), "invalid");
	decodes(LITERAL("\xff\xfex\0\n\0key\n"), LITERAL("x\nkey\n"), "continues in ASCII");
	decodes(LITERAL("secret\nx\0\n\0"), LITERAL("secret\nx\0\n\0"), "NUL");
}

/* ---- ignore files ---- */

/* Check which line of a file ignores a name, and what is reported about the file. */
static void ignores(struct bytes file, const char *name, uint32_t line, const char *problem)
{
	struct ignore *list = ignore_parse(file);
	struct ignore_match m;

	assert_non_null(list);
	assert_int_equal(ignore_match(list, (struct bytes){(const uint8_t *)name, strlen(name) + 1},
				      false, &m),
			 line > 0);
	assert_int_equal(m.line, line);
	assert_string_equal(ignore_problem(list), problem);
	ignore_free(list);
}

static void test_ignore_files(void **state)
{
	(void)state;
	ignores(LITERAL("x\ry\r\nz\nw"), "y", 2, "");
	ignores(LITERAL("x\ry\r\nz\nw"), "w", 4, "");
	ignores(LITERAL("\xef\xbb\xbfx"), "x", 1, "");
	ignores(LITERAL("\xff\xfex\0\r\0\n\0*\0.\0k\0"), "my.k", 2, "");
	ignores(LITERAL("Icon[\r]\nx\n"), "Icon\r", 1, "");
	ignores(LITERAL("Icon[\r]\nx\n"), "x", 2, "");
	ignores(LITERAL("Icon\r\r\nx\n"), "Icon\r", 1, "");
	ignores(LITERAL("Icon\r\r\nx\n"), "Icon", 0, "");
	ignores(LITERAL("Icon\r\r\nx\n"), "x", 2, "");
	ignores(LITERAL("# caf\xe9\n  # y\n\t\nx  \n"), "x", 4, "");
	ignores(LITERAL("x\n\xe9\n"), "\xe9", 2, "line 2 is not UTF-8");
	ignores(LITERAL("x\xc2\xa0\n"), "x", 0, "line 1 ends with a tab or an invisible character");
	ignores(LITERAL("  x\n"), "x", 0,
		"line 1 starts with a blank, which is part of the pattern");
	ignores(LITERAL("key\n\x01\0\x02"), "key", 1,
		"it contains NUL bytes, so it is binary or mixes encodings");
}

static void test_mistyped_rules(void **state)
{
	static const struct {
		const char *line, *reason; /* no reason: it is not reported */
	} rows[] = {
		{"./Payroll/", "has ./"},
		{"!../Payroll", "has ./"},
		{"Payroll/.", "has ./"},
		{"HR//Payroll", "has ./"},
		{"/", "has ./"},
		{"~/docs/Payroll", "starts at the home"},
		{"$HOME/docs/Payroll", "starts at the home"},
		{"${HOME}/docs/Payroll", "starts at the home"},
		{"\"My Payroll\"", "has quotation"},
		{"'My Payroll/'", "has quotation"},
		{"HR/\"My Payroll\"/*.pdf", "has quotation"},
		{"\u201cPayroll\u201d/", "has quotation"},
		{"Payroll/ # private", "has a comment"},
		{"Payroll #private", "has a comment"},
		{"Payroll\t# also HR/", "has a comment"},
		{"Payroll/ #2026", "has a comment"},
		{"Payroll  #2026", "has a comment"},
		{"Payroll // private", "has a comment"},
		{"HR\\Payroll", "has a backslash"},
		{".\\2026", "has a backslash"},
		{"Payroll\\", "has a backslash"},
		{"*.key *.pem", "has several"},
		{"*.key,*.pem", "has several"},
		{.line = "/.../.env/"},
		{.line = "**/"},
		{.line = "~$*"},
		{.line = "\\~/"},
		{.line = "$RECYCLE.BIN/"},
		{.line = "Ann's 'final' draft"},
		{.line = "'90s/Kids' songs"},
		{.line = "\\\"Heroes\""},
		{.line = "Invoice #12.pdf"},
		{.line = "Invoice #*"},
		{.line = "/Case #A/build/"},
		{.line = "Case \\#A"},
		{.line = "C#/bin"},
		{.line = "a\\\\b\\ c\\.d"},
		{.line = "Screenshot *.png"},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct ignore *list = ignore_parse(bytes_text(rows[k].line));
		const char *problem = ignore_problem(list);
		char start[64];

		(void)snprintf(start, sizeof(start), "line 1 %s",
			       rows[k].reason ? rows[k].reason : "");
		if (rows[k].reason ? !bytes_prefix(bytes_text(problem), bytes_text(start))
				   : problem[0])
			fail_msg("%s: \"%s\"", rows[k].line, problem);
		ignore_free(list);
	}
}

static void test_escaped_names(void **state)
{
	static const char *const names[] = {"#a",    "!a",      "(?i)a",        " a ",
					    "a # b", "\"a\"",   "a\\b",         "[a]*?",
					    "{a,b}", "*.a *.b", "\u201ca\u201d"};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(names); k++) {
		struct wr line = {0};

		ignore_escape(&line, names[k]);
		ignores(wr_view(&line), names[k], 1, "");
		ignores(wr_view(&line), "a", 0, "");
		wr_fini(&line);
	}
}

static void test_rules_with_accents(void **state)
{
	(void)state;
	ignores(LITERAL("Geh\u00e4lter"), "Geha\u0308lter", 1, "");
	ignores(LITERAL("Geha\u0308lter"), "Geh\u00e4lter", 1, "");
	ignores(LITERAL("Gr\u00fcn M\u00e4rz*"), "Gru\u0308n M\u00e4rz.pdf", 1, "");
	ignores(LITERAL("[\u00c4\u00e4]rzte"), "A\u0308rzte", 1, "");
	ignores(LITERAL("[\u00c4\u00e4]rzte"), "\u00e4rzte", 1, "");
	ignores(LITERAL("\ud55c"), "\u1112\u1161\u11ab", 1, "");
	ignores(LITERAL("Geha*"), "Geha\u0308lter", 1, ""); /* as in git */
	ignores(LITERAL("Geha*"), "Geh\u00e4lter", 0, "");
	ignores(LITERAL("Geh\u00e4lter"), "Gehalter", 0, "");
	ignores(LITERAL("Geh\u00e4lter"), "Geha\u0301lter", 0, "");
	ignores(LITERAL("\ufffd"), "\xe4", 0, "");
}

/* The line that the limit cuts must not count as the shorter pattern "*". */
static void test_large_ignore_file(void **state)
{
	static const char problem[] = "it is too large, so only the first 65536 bytes count";
	const struct text_encoding utf16 = {.unit_size = 2};
	struct wr file = {0};

	(void)state;
	assert_true(text_encode(bytes_text("x\r"), utf16, &file));
	while (file.len < IGNORE_BYTES_MAX - 2)
		assert_true(text_encode(bytes_text("\r"), utf16, &file));
	assert_true(text_encode(bytes_text("*.key\r"), utf16, &file));
	ignores(wr_view(&file), "x", 1, problem);
	ignores(wr_view(&file), "y", 0, problem);
	wr_fini(&file);
}

/* ---- invitations and codes ---- */

static struct offers found;
static size_t found_end;

static enum pasted_result find(struct bytes text)
{
	return pasted_find_invitations(text, &found, &found_end);
}

static void make_invitation(uint8_t secret, char ret[INVITATION_TEXT_MAX])
{
	struct invitation i = {
		.role = ROLE_WRITER, .addr = "192.0.2.1:27182", .folder_name = "docs"};

	memset(i.secret, secret, sizeof(i.secret));
	assert_int_equal(invitation_print(&i, ret), ERR_OK);
}

static void test_wrapped_invitations(void **state)
{
	static const char *const frames[][3] = {
		{"", "\n", ""},
		{"> ", "\r\n> ", "\r\n> Bye"},
		{"\"", " ", "\"."},
		{"<", "\n", ">"},
		{"Join peerfs: ", "=\n", " and tell me"},
		{"_", "\xc2\xa0", "_"},
		{"peerfs1:AAAA... ", "\\\n", "."},
	};
	char invitation[INVITATION_TEXT_MAX];

	(void)state;
	for (size_t width = 8; width < 200; width++) {
		const char *const *frame = frames[width % ARRAY_LEN(frames)];
		struct wr text = {0};

		make_invitation((uint8_t)width, invitation);
		wr_bytes(&text, bytes_text(frame[0]));
		for (size_t k = 0; invitation[k]; k++) {
			if (k && k % width == 0)
				wr_bytes(&text, bytes_text(frame[1]));
			wr_u8(&text, (uint8_t)invitation[k]);
		}
		const size_t end = text.len;

		wr_bytes(&text, bytes_text(frame[2]));
		assert_int_equal(find(wr_view(&text)), PASTED_FOUND);
		assert_string_equal(found.at[0].invitation, invitation);
		assert_int_equal(found_end, end);
		text.len = end - 1;
		assert_int_equal(find(wr_view(&text)), PASTED_DAMAGED);
		wr_fini(&text);
	}
}

static void test_other_invitations(void **state)
{
	static char one[INVITATION_TEXT_MAX], other[INVITATION_TEXT_MAX],
		text[3 * INVITATION_TEXT_MAX];

	(void)state;
	make_invitation(1, one);
	make_invitation(2, other);
	assert_int_equal(find(LITERAL("peerfs: hello")), PASTED_NONE);
	assert_int_equal(find(LITERAL("see peerfs2:AAAA")), PASTED_NEWER);
	(void)snprintf(text, sizeof(text), "%s\n> %s", one, one);
	assert_int_equal(find(bytes_text(text)), PASTED_FOUND);
	(void)snprintf(text, sizeof(text), "%s\n> %s", one, other);
	assert_int_equal(find(bytes_text(text)), PASTED_SEVERAL);
}

/* Print a list for three folders.  Returns the length of one invitation. */
static size_t make_list(const char *suffix, struct wr *ret)
{
	struct invitation i = {
		.role = ROLE_WRITER, .addr = "192.0.2.1:27182", .folder_name = "docs"};
	char one[INVITATION_TEXT_MAX];

	for (int k = 0; k < 3; k++) {
		memset(&i.folder, k, sizeof(i.folder));
		assert_int_equal(invitation_print(&i, one), ERR_OK);
		wr_bytes(ret, bytes_text(k ? " " : ""));
		wr_bytes(ret, bytes_text(one));
		wr_bytes(ret, bytes_text(suffix));
	}
	return strlen(one);
}

static void test_every_cut_of_a_list(void **state)
{
	struct wr list = {0};
	const size_t one = make_list("/3", &list);

	(void)state;
	for (size_t cut = 1; cut <= list.len; cut++) {
		const bool is_whole = cut >= list.len - strlen("/3");

		assert_true(find(text_after(wr_view(&list), cut)) < PASTED_FOUND);
		/* Without its mark, the first invitation is an ordinary one. */
		assert_int_equal(find((struct bytes){list.at, cut}) == PASTED_FOUND,
				 is_whole || cut == one);
		assert_int_equal(found.count == 3, is_whole);
	}
	wr_fini(&list);
}

static void test_hints_survive_wrapping(void **state)
{
	static const struct offer offers[] = {
		{.place = "My F\xc3\xbc/%", .size = UINT64_C(1) << 50, .has_size = true},
		{.place = "Music"},
		{.has_size = true}};
	char hints[ARRAY_LEN(offers) * PASTED_HINT_MAX];
	const size_t len = (size_t)(pasted_print_hints(offers, ARRAY_LEN(offers), hints) - hints);
	struct wr list = {0}, text = {0};
	const size_t first = make_list("/3", &list) + strlen("/3");

	(void)state;
	assert_string_equal(hints, "/1125899906842624,My%20F%c3%bc%2f%25/,Music/0,/");
	for (size_t cut = 0; cut < 2 * len; cut++) {
		const bool is_whole = cut < len;

		wr_reset(&text);
		wr_raw(&text, list.at, first);
		wr_raw(&text, hints, cut % len);
		wr_bytes(&text, bytes_text("\n> "));
		wr_bytes(&text, bytes_text(is_whole ? hints + cut : ""));
		wr_bytes(&text, text_after(wr_view(&list), first));
		assert_int_equal(find(wr_view(&text)), PASTED_FOUND);
		for (size_t k = 0; k < ARRAY_LEN(offers); k++) {
			if (!is_whole && !found.at[k].place[0] && !found.at[k].has_size)
				continue;
			assert_string_equal(found.at[k].place, offers[k].place);
			assert_int_equal(found.at[k].size, offers[k].size);
			assert_int_equal(found.at[k].has_size, offers[k].has_size);
		}
	}
	wr_fini(&list);
	wr_fini(&text);
}

static void test_a_single_hint_follows_the_own_mark(void **state)
{
	static const char tail[] = PASTED_OWN_MARK "/12,My%20Files/";
	static char one[INVITATION_TEXT_MAX], text[2 * INVITATION_TEXT_MAX];
	size_t end = 0;

	(void)state;
	make_invitation(1, one);
	for (int cut = 0; cut < (int)strlen(tail); cut++) {
		(void)snprintf(text, sizeof(text), "%s%.*s %s /dir/", one, cut, tail, tail + cut);
		assert_int_equal(pasted_find_invitations(bytes_text(text), &found, &end),
				 PASTED_FOUND);
		assert_true(found.is_marked_own && found.at[0].size == 12);
		assert_string_equal(found.at[0].place, "My Files");
		assert_string_equal(text + end, " /dir/");
	}
	(void)snprintf(text, sizeof(text), "%s" PASTED_OWN_MARK " /dir/", one);
	assert_int_equal(pasted_find_invitations(bytes_text(text), &found, &end), PASTED_FOUND);
	assert_true(found.is_marked_own && !found.at[0].place[0] && end == strlen(one));
}

static void test_a_list_without_a_count(void **state)
{
	struct wr list = {0}, mail = {0};
	const size_t one = make_list("", &list);

	(void)state;
	for (size_t cut = 1; cut <= one - 32; cut++) {
		assert_int_equal(find(text_after(wr_view(&list), cut)), PASTED_DAMAGED);
		assert_int_equal(find((struct bytes){list.at, 2 * one + 1 - cut}), PASTED_DAMAGED);
	}
	wr_bytes(&mail, wr_view(&list));
	wr_bytes(&mail, LITERAL("\n> This one was cut off: "));
	wr_bytes(&mail, (struct bytes){list.at, one / 2});
	assert_int_equal(find(wr_view(&mail)), PASTED_FOUND);
	assert_int_equal(found.count, 3);
	wr_fini(&list);
	wr_fini(&mail);
}

static void test_codes(void **state)
{
	static const char *const frames[][3] = {
		{"", " ", ""}, {"\"", "\xe2\x80\x93", "\"."}, {"<", ",\xc2\xa0", ">"}};
	char text[100];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(frames); k++) {
		struct words_code code;
		struct bytes unknown;

		(void)snprintf(text, sizeof(text), "%s7%s%s%s%s%s", frames[k][0], frames[k][1],
			       words_at(10), frames[k][1], words_at(200), frames[k][2]);
		assert_int_equal(words_code_parse(text, &code, &unknown), ERR_OK);
		assert_true(code.number == 7 && code.word[0] == 10 && code.word[1] == 200);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_decoding),
		cmocka_unit_test(test_ignore_files),
		cmocka_unit_test(test_mistyped_rules),
		cmocka_unit_test(test_escaped_names),
		cmocka_unit_test(test_rules_with_accents),
		cmocka_unit_test(test_large_ignore_file),
		cmocka_unit_test(test_wrapped_invitations),
		cmocka_unit_test(test_other_invitations),
		cmocka_unit_test(test_every_cut_of_a_list),
		cmocka_unit_test(test_hints_survive_wrapping),
		cmocka_unit_test(test_a_single_hint_follows_the_own_mark),
		cmocka_unit_test(test_a_list_without_a_count),
		cmocka_unit_test(test_codes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
