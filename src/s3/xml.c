// SPDX-License-Identifier: MIT
/* xml.c - see xml.h */
#include "s3/xml.h"
#include "base/text.h"
#include <expat.h>
#include <limits.h>

#define ELEMENT_NAME_MAX 64 /* a longer name is cut off, and matches none that S3 uses */

struct reader {
	XML_Parser parser;
	const char *root;
	xml_visit *visit;
	void *arg;
	char open[XML_DEPTH_MAX][ELEMENT_NAME_MAX];
	unsigned depth;
	bool is_refused; /* expat may still call handlers after XML_StopParser() */
	size_t text_len;
	uint8_t text[XML_TEXT_MAX];
};

/* Stop parsing unless a condition holds.  Returns true if parsing goes on. */
static bool require(struct reader *r, bool condition)
{
	if (!condition && !r->is_refused)
		(void)XML_StopParser(r->parser, XML_FALSE);
	r->is_refused |= !condition;
	return !r->is_refused;
}

static void on_start(void *reader, const char *qualified, const char **attributes)
{
	struct reader *r = reader;
	const char *colon = strchr(qualified, ':'), *name = colon ? colon + 1 : qualified;

	(void)attributes;
	if (require(r, r->depth ? r->depth < XML_DEPTH_MAX : strcmp(name, r->root) == 0))
		(void)snprintf(r->open[r->depth++], ELEMENT_NAME_MAX, "%s", name);
	r->text_len = 0;
}

static void on_end(void *reader, const char *name)
{
	struct reader *r = reader;

	(void)name;
	if (r->is_refused)
		return;
	r->depth--;
	const struct xml_element element = {r->depth,
					    bytes_text(r->open[r->depth]),
					    bytes_text(r->depth ? r->open[r->depth - 1] : ""),
					    {r->text, r->text_len}};

	r->text_len = 0;
	(void)require(r, r->visit(r->arg, &element));
}

static void on_text(void *reader, const char *text, int len)
{
	struct reader *r = reader;

	if (!require(r, (size_t)len <= XML_TEXT_MAX - r->text_len))
		return;
	memcpy(r->text + r->text_len, text, (size_t)len);
	r->text_len += (size_t)len;
}

static void on_doctype(void *reader, const char *name, const char *system_id, const char *public_id,
		       int has_subset)
{
	(void)name, (void)system_id, (void)public_id, (void)has_subset;
	(void)require(reader, false);
}

bool xml_read(struct bytes document, const char *root, xml_visit *visit, void *arg)
{
	struct reader r = {.root = root, .visit = visit, .arg = arg};

	document = text_trim(document); /* a slow server may send blanks before the declaration */
	if (!document.len || document.len > INT_MAX || !(r.parser = XML_ParserCreate(NULL)))
		return false;
	XML_SetUserData(r.parser, &r);
	XML_SetElementHandler(r.parser, on_start, on_end);
	XML_SetCharacterDataHandler(r.parser, on_text);
	XML_SetStartDoctypeDeclHandler(r.parser, on_doctype);
	const enum XML_Status status =
		XML_Parse(r.parser, (const char *)document.at, (int)document.len, XML_TRUE);

	XML_ParserFree(r.parser);
	return status == XML_STATUS_OK && !r.is_refused;
}
