// SPDX-License-Identifier: MIT
/* sealed_attrs.c - see sealed_attrs.h */
#include "folder/jobs/sealed_attrs.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "person/personal_history.h"
#include "replica/root_attrs.h"

static enum err get(struct host *h, const char *name, struct root_attr *ret, struct wr *value)
{
	host_lock(h);
	const enum err e = root_attrs_get(host_node(h), name, ret, value);

	host_unlock(h);
	return e;
}

/* Go to the next attribute with a prefix.  *at is zeroed at first.  Returns ERR_NODATA at the end.
 */
static enum err next(struct host *h, const char *prefix, struct root_attr *at, struct wr *value)
{
	host_lock(h);
	const enum err e =
		root_attrs_next(host_node(h), at->name[0] ? at->name : prefix, at, value);

	host_unlock(h);
	if (e)
		return e;
	return bytes_prefix(bytes_text(at->name), bytes_text(prefix)) ? ERR_OK : ERR_NODATA;
}

bool sealed_attrs_get_key(struct host *h, const struct device_id *device, struct wr *value,
			  struct personal_key *ret)
{
	struct root_attr attr;

	if (get(h, personal_copy_key_name(device).text, &attr, value))
		return false;
	if (!device_equal(&attr.author, device)) /* It is a replay. */
		return false;
	return personal_copy_get_key(wr_view(value), device, host_folder(h), ret);
}

static bool is_original_copy(struct host *h, const struct root_attr *attr, struct bytes value)
{
	struct personal_copy copy;

	if (!personal_copy_peek(value, &copy))
		return false;
	/* This computer writes another one's attribute when it rescues that one's store. */
	if (device_equal(&attr->author, &h->c.device->pub))
		return true;
	return device_equal(&attr->author, &copy.writer);
}

enum err sealed_attrs_get_copy(struct host *h, const char *name, struct wr *ret)
{
	struct root_attr attr;
	const enum err e = get(h, name, &attr, ret);

	if (e)
		return e;
	return is_original_copy(h, &attr, wr_view(ret)) ? ERR_OK : ERR_NODATA;
}

enum err sealed_attrs_each_copy(struct host *h, const char *prefix, sealed_attrs_visitor *visit,
				void *arg)
{
	struct root_attr attr = {};
	auto_wr value = {};
	enum err e;

	while (!(e = next(h, prefix, &attr, &value))) {
		if (!is_original_copy(h, &attr, wr_view(&value)))
			continue;
		e = visit(arg, attr.name, wr_view(&value));
		if (e)
			return e;
	}
	return e == ERR_NODATA ? ERR_OK : e;
}

enum err sealed_attrs_each_slot(struct host *h, const char *prefix,
				sealed_attrs_slot_visitor *visit, void *arg)
{
	struct root_attr attr = {};
	auto_wr value = {};
	enum err e;

	while (!(e = next(h, prefix, &attr, &value))) {
		if (!is_original_copy(h, &attr, wr_view(&value)))
			wr_reset(&value);
		e = visit(arg, attr.name, attr.time_ms, wr_view(&value));
		if (e)
			return e;
	}
	return e == ERR_NODATA ? ERR_OK : e;
}

enum err sealed_attrs_get(struct host *h, const char *name, struct wr *ret)
{
	return get(h, name, &(struct root_attr){}, ret);
}

enum err sealed_attrs_each(struct host *h, const char *prefix, sealed_attrs_visitor *visit,
			   void *arg)
{
	struct root_attr attr = {};
	auto_wr value = {};
	enum err e;

	while (!(e = next(h, prefix, &attr, &value))) {
		e = attr.is_set ? visit(arg, attr.name, wr_view(&value)) : ERR_OK;
		if (e)
			return e;
	}
	return e == ERR_NODATA ? ERR_OK : e;
}

enum err sealed_attrs_put(struct host *h, const char *name, struct bytes value)
{
	return host_step(h, &(struct event){.kind = EV_XATTR,
					    .by_daemon = true,
					    .xattr = {INODE_ROOT, bytes_text(name), value}});
}

enum err sealed_attrs_remove(struct host *h, const char *name)
{
	assert(bytes_prefix(bytes_text(name), bytes_text(PERSONAL_COPY_PREFIX)));
	const enum err e = sealed_attrs_put(h, name, (struct bytes){});

	return e == ERR_NODATA ? ERR_OK : e;
}

static bool is_spoiled(struct host *h, const struct root_attr *attr, const struct device_id *owner)
{
	if (device_equal(&attr->author, owner))
		return false;
	return personal_history_is_recent_loss(host_wall_ms(h) - attr->time_ms);
}

bool sealed_attrs_is_spoiled(struct host *h, const char *name)
{
	struct root_attr attr;
	auto_wr value = {};

	return !get(h, name, &attr, &value) && is_spoiled(h, &attr, &h->c.device->pub);
}

enum err sealed_attrs_each_spoiled(struct host *h, const struct device_id *device,
				   const struct device_id *sealing_key,
				   void (*visit)(void *arg, const struct device_id *author),
				   void *arg)
{
	const struct personal_name prefix = personal_copy_prefix(sealing_key);
	struct root_attr attr = {};
	auto_wr value = {};
	enum err e;

	while (!(e = next(h, prefix.text, &attr, &value)))
		if (is_spoiled(h, &attr, device))
			visit(arg, &attr.author);
	return e == ERR_NODATA ? ERR_OK : e;
}
