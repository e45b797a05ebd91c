/* SPDX-License-Identifier: MIT */
/*
 * xml.h - a reader for the XML of S3 responses
 *
 * It uses expat.  It ignores attributes and namespaces, and refuses document type declarations, so
 * no entity can expand.
 */
#ifndef XML_H
#define XML_H

#include "base/bytes.h"

#define XML_DEPTH_MAX 8
#define XML_TEXT_MAX 4096

/* An element that has ended. */
struct xml_element {
	unsigned depth; /* 0 for the root */
	struct bytes name;
	struct bytes parent; /* empty for the root */
	struct bytes text; /* decoded; the text after its last child */
};

/* Receive an element.  Returning false makes the document invalid. */
typedef bool xml_visit(void *arg, const struct xml_element *element);

/* Visit each element at its end.  Returns true if the document is complete, within the limits, and
 * has that root element. */
bool xml_read(struct bytes document, const char *root, xml_visit *visit, void *arg);

static inline bool xml_is(struct bytes name, const char *expected)
{
	return bytes_equal(name, bytes_text(expected));
}

#endif
