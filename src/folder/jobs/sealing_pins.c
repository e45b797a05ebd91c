// SPDX-License-Identifier: MIT
/* sealing_pins.c - see sealing_pins.h; peerfs-personal(5) specifies the file */
#include "folder/jobs/sealing_pins.h"
#include "base/cleanup.h"
#include "os/fdio.h"
#include <fcntl.h>

#define FILE_NAME "sealing-pins"

constexpr size_t FILE_BYTES_MAX = 1 << 20; /* over 10,000 computers */

static size_t count_pins(const struct sealing_pins *p)
{
	return p->list.len / sizeof(struct personal_pin);
}

static struct personal_pin *pin_at(const struct sealing_pins *p, size_t index)
{
	return (struct personal_pin *)(void *)p->list.at + index;
}

static struct personal_pin *find(const struct sealing_pins *p, const struct device_id *device)
{
	for (size_t k = 0; k < count_pins(p); k++)
		if (device_equal(&pin_at(p, k)->device, device))
			return pin_at(p, k);
	return nullptr;
}

const struct personal_pin *sealing_pins_find(const struct sealing_pins *p,
					     const struct device_id *device)
{
	return find(p, device);
}

enum err sealing_pins_load(struct sealing_pins *p, const char *store)
{
	if (p->is_loaded)
		return ERR_OK;
	auto_fd dir = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_free char *stored = nullptr;
	size_t len = 0;
	const enum err e =
		dir < 0 ? fail(ERR_IO) : fdio_slurp(dir, FILE_NAME, FILE_BYTES_MAX, &stored, &len);

	if (e && e != ERR_NOENT)
		return e;
	struct rd r = rd_of((struct bytes){(const uint8_t *)stored, len});

	wr_fini(&p->list);
	for (struct personal_pin pin; personal_copy_get_pin(&r, &pin);)
		wr_raw(&p->list, &pin, sizeof(pin));
	p->is_loaded = !p->list.bad;
	return p->is_loaded ? ERR_OK : fail(ERR_NOMEM);
}

static bool is_same(const struct personal_pin *a, const struct personal_pin *b)
{
	return device_equal(&a->sealing_key, &b->sealing_key) && a->is_doubted == b->is_doubted;
}

enum err sealing_pins_set(struct sealing_pins *p, const struct personal_pin *pin)
{
	struct personal_pin *old = find(p, &pin->device);

	assert(p->is_loaded);
	if (old && is_same(old, pin))
		return ERR_OK;
	p->is_unsaved = true;
	if (old)
		*old = *pin;
	else
		wr_raw(&p->list, pin, sizeof(*pin));
	p->is_loaded = !p->list.bad;
	return p->is_loaded ? ERR_OK : fail(ERR_NOMEM);
}

void sealing_pins_save(struct sealing_pins *p, const char *store)
{
	if (!p->is_unsaved)
		return;
	auto_fd dir = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_wr bytes = {};

	for (size_t k = 0; k < count_pins(p); k++)
		personal_copy_put_pin(&bytes, pin_at(p, k));
	if (dir >= 0 && !bytes.bad && !fdio_replace(dir, FILE_NAME, wr_view(&bytes), 0600))
		p->is_unsaved = false;
}

void sealing_pins_fini(struct sealing_pins *p)
{
	wr_fini(&p->list);
}
