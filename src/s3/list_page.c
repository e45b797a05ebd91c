// SPDX-License-Identifier: MIT
/* list_page.c - see list_page.h */
#include "s3/list_page.h"
#include "base/text.h"
#include "bucket/s3_protocol.h"
#include "s3/response.h"
#include "s3/xml.h"

static_assert(XML_TEXT_MAX <= S3_TOKEN_MAX, "any version id fits in a page");

struct page {
	struct bytes prefix;
	bool has_versions;
	struct wr entries, token, version_marker;
	bool says_if_truncated, is_truncated;
	struct wr key, version; /* of the current object */
	bool is_old;
	uint64_t size;
};

static bool end_object(struct page *p)
{
	const struct bytes key = wr_view(&p->key);

	if (!key.len || p->size == RESPONSE_UNKNOWN || !bytes_prefix(key, p->prefix))
		return false;
	const struct bytes name = text_after(key, p->prefix.len);

	if (name.len && s3_protocol_is_name(name) && (!p->has_versions || p->is_old)) {
		s3_protocol_put_entry(&p->entries, name, p->size);
		if (p->has_versions)
			s3_protocol_put_token(&p->entries, wr_view(&p->version));
	}
	p->key.len = p->version.len = 0;
	p->is_old = false;
	p->size = RESPONSE_UNKNOWN;
	return true;
}

static bool set_once(struct wr *value, struct bytes text)
{
	if (value->len)
		return false;
	wr_bytes(value, text);
	return true;
}

static bool visit(void *arg, const struct xml_element *element)
{
	struct page *p = arg;
	const struct bytes name = element->name, text = text_trim(element->text);
	const char *object = p->has_versions ? "Version" : "Contents";

	if (element->depth == 2 && xml_is(element->parent, object)) {
		if (xml_is(name, "Size"))
			p->size = response_number(text);
		if (xml_is(name, "IsLatest"))
			p->is_old = text_is_one_of(text, "false");
		if (xml_is(name, "VersionId"))
			return set_once(&p->version, text);
		return !xml_is(name, "Key") || set_once(&p->key, element->text);
	}
	if (element->depth != 1)
		return true;
	if (xml_is(name, object))
		return end_object(p);
	if (xml_is(name, "NextVersionIdMarker"))
		return set_once(&p->version_marker, text);
	if (xml_is(name, p->has_versions ? "NextKeyMarker" : "NextContinuationToken"))
		return set_once(&p->token, text);
	if (xml_is(name, "IsTruncated")) {
		p->says_if_truncated = true;
		p->is_truncated |= text_is_one_of(text, "true");
		return text_is_one_of(text, "true false");
	}
	/* We ask for neither.  They would hide objects, or change their names. */
	return !xml_is(name, "CommonPrefixes") &&
	       !(xml_is(name, "EncodingType") && text_is_one_of(text, "url"));
}

static void page_fini(struct page *p)
{
	wr_fini(&p->entries);
	wr_fini(&p->token);
	wr_fini(&p->version_marker);
	wr_fini(&p->key);
	wr_fini(&p->version);
}

static enum err convert(struct bytes document, struct bytes prefix, bool has_versions,
			struct wr *out)
{
	__attribute__((cleanup(page_fini))) struct page p = {
		.prefix = prefix, .has_versions = has_versions, .size = RESPONSE_UNKNOWN};
	const bool is_valid = xml_read(
		document, has_versions ? "ListVersionsResult" : "ListBucketResult", visit, &p);

	if (has_versions && p.token.len) {
		wr_u8(&p.token, 0);
		wr_bytes(&p.token, wr_view(&p.version_marker));
	}
	if (p.entries.bad || p.token.bad || p.version_marker.bad || p.key.bad || p.version.bad)
		return fail(ERR_NOMEM);
	if (!is_valid || !p.says_if_truncated || (p.is_truncated && !p.token.len) ||
	    p.token.len > S3_TOKEN_MAX)
		return fail(ERR_MALFORMED);
	s3_protocol_put_token(out, p.is_truncated ? wr_view(&p.token) : (struct bytes){0});
	wr_bytes(out, wr_view(&p.entries));
	return out->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err list_page_convert(struct bytes document, struct bytes prefix, struct wr *out)
{
	return convert(document, prefix, false, out);
}

enum err list_page_convert_versions(struct bytes document, struct bytes prefix, struct wr *out)
{
	return convert(document, prefix, true, out);
}
