// SPDX-License-Identifier: MIT
/* test_xml.c - the XML reader, and listings */
#include "bucket/s3_protocol.h"
#include "s3/list_page.h"
#include "s3/xml.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

static bool collect(void *arg, const struct xml_element *element)
{
	wr_bytes(arg, element->name);
	wr_u8(arg, '=');
	wr_bytes(arg, element->text);
	wr_u8(arg, ';');
	return true;
}

/* expected is NULL for an invalid document. */
static void expect(const char *document, const char *expected)
{
	struct wr seen = {0};

	assert_int_equal(xml_read(bytes_text(document), "r", collect, &seen), expected != NULL);
	wr_u8(&seen, 0);
	if (expected)
		assert_string_equal((const char *)seen.at, expected);
	wr_fini(&seen);
}

static void test_syntax(void **state)
{
	static const char *const invalid[] = {"",
					      "<x/>",
					      "<r/><r/>",
					      "<r/>x",
					      "<r><a></r></a>",
					      "</r>",
					      "<r a='></r>",
					      "<r>&x;</r>",
					      "<r>&#;</r>",
					      "<r>&#x110000;</r>",
					      "<r>&#1a;</r>",
					      "<r>&amp</r>",
					      "<r><></></r>",
					      "<!DOCTYPE r [<!ENTITY x 'y'>]><r/>"};

	(void)state;
	expect("\xef\xbb\xbf<?xml version=\"1.0\"?>\r\n<r xmlns='a/>'><a/><!-- <b> --></r >\n",
	       "a=;r=;");
	expect("<s3:r><s3:a>&lt;&amp;&#65;&#xe9;&#x20AC;&#x1F600;<![CDATA[&<]]></s3:a></s3:r>",
	       "a=<&A\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80&<;r=;");
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
		expect(invalid[i], NULL);
}

static void test_limits(void **state)
{
	(void)state;
	expect("<r><a><a><a><a><a><a><a/></a></a></a></a></a></a></r>", "a=;a=;a=;a=;a=;a=;a=;r=;");
	expect("<r><a><a><a><a><a><a><a><a/></a></a></a></a></a></a></a></r>", NULL);
	for (int extra = 0; extra < 2; extra++) {
		char document[XML_TEXT_MAX + 16];
		struct wr seen = {0};

		(void)snprintf(document, sizeof(document), "<r>%*s</r>", XML_TEXT_MAX + extra, "");
		assert_int_equal(xml_read(bytes_text(document), "r", collect, &seen), !extra);
		wr_fini(&seen);
	}
}

static void test_every_prefix_of_a_listing_is_refused(void **state)
{
	const struct bytes whole =
		bytes_text("<ListBucketResult><IsTruncated>true</IsTruncated>"
			   "<Contents><Key>p&amp;/a</Key><Owner><Size>9</Size></Owner><Size>7</"
			   "Size></Contents>"
			   "<Contents><Key>p&amp;/Foreign</Key><Size>1</Size></Contents>"
			   "<Contents><Key>p&amp;/</Key><Size>0</Size></Contents>"
			   "<NextContinuationToken>t</NextContinuationToken></ListBucketResult>");
	struct wr page = {0};

	(void)state;
	for (size_t len = 0; len < whole.len; len++)
		assert_int_equal(
			list_page_convert((struct bytes){whole.at, len}, bytes_text("p&/"), &page),
			ERR_MALFORMED);
	assert_int_equal(list_page_convert(whole, bytes_text("p&/"), &page), ERR_OK);
	assert_int_equal(page.len, 13);
	assert_memory_equal(page.at, "\1\0t\1a\7\0\0\0\0\0\0\0", 13);
	wr_fini(&page);
}

static void test_listings_that_may_hide_objects(void **state)
{
	static const char *const parts[] = {
		"<Contents><Key>a</Key></Contents>",
		"<Contents><Size>1</Size></Contents>",
		"<Contents><Key>a</Key><Key>b</Key><Size>1</Size></Contents>",
		"<CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes>",
		"<EncodingType>url</EncodingType>",
		"<IsTruncated>true</IsTruncated>"};
	struct wr page = {0};
	char document[256];

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		(void)snprintf(
			document, sizeof(document),
			"<ListBucketResult>%s<IsTruncated>false</IsTruncated></ListBucketResult>",
			parts[i]);
		assert_int_equal(list_page_convert(bytes_text(document), bytes_text(""), &page),
				 ERR_MALFORMED);
	}
	assert_int_equal(
		list_page_convert(bytes_text("<ListBucketResult/>"), bytes_text(""), &page),
		ERR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_syntax), cmocka_unit_test(test_limits),
		cmocka_unit_test(test_every_prefix_of_a_listing_is_refused),
		cmocka_unit_test(test_listings_that_may_hide_objects)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
