// SPDX-License-Identifier: MIT
/* test_voids.c - pieces that are given up leave their pack, and all others stay */
#include "base/hash.h"
#include "codec/seal.h"
#include "scratch.h"
#include "store/packs.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define PIECES 6
#define ALL ((1u << PIECES) - 1)
#define LEN 20000
#define PACK_BYTES (4 * (LEN + PACK_HEAD) + 100) /* so there are two packs */

static struct pack_piece pieces[PIECES];
static atomic_bool broken;
static char dir[64];

static struct packs *reopen(struct packs *p)
{
	packs_close(p);
	OK(packs_open(open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), PACK_BYTES, false, &broken,
		      &p));
	return p;
}

static struct packs *filled(void)
{
	static uint8_t data[LEN];
	static unsigned made;

	(void)snprintf(dir, sizeof(dir), "%s/%u", top, made++);
	assert_int_equal(mkdir(dir, 0700), 0);
	struct packs *p = reopen(NULL);
	for (uint8_t k = 0; k < PIECES; k++) {
		memset(data, k + 1, LEN);
		pieces[k].len = LEN;
		hash_blake(BYTES_OF(data), &pieces[k].name);
		OK(packs_write(p, SEAL_CHUNK, &pieces[k].name, BYTES_OF(data), &pieces[k].addr));
	}
	assert_true(pieces[0].addr >> 32 != pieces[PIECES - 1].addr >> 32);
	return p;
}

static void give_up(struct packs *p, unsigned which, uint64_t walked)
{
	struct pack_piece at[PIECES];
	size_t count = 0;

	for (int k = PIECES - 1; k >= 0; k--)
		if (which >> k & 1)
			at[count++] = pieces[k];
	OK(packs_free(p, at, count, walked));
}

static enum err note(void *arg, uint64_t addr, const struct pack_head *h)
{
	for (unsigned k = 0; k < PIECES; k++)
		if (addr == pieces[k].addr && !memcmp(&h->name, &pieces[k].name, HASH_LEN)) {
			*(unsigned *)arg |= 1u << k;
			return ERR_OK;
		}
	return ERR_INVAL;
}

static unsigned found(struct packs *p, uint64_t from)
{
	unsigned which = 0;
	uint64_t end;

	OK(packs_walk(p, from, note, &which, &end));
	assert_int_equal(end, pieces[PIECES - 1].addr + LEN);
	return which;
}

/* Of every choice, in one go or in two: the rest is found and sound, and the room is back. */
static void test_every_choice(void **state)
{
	(void)state;
	for (unsigned which = 0; which <= ALL; which++) {
		const unsigned gone = (unsigned)__builtin_popcount(which);
		struct packs *p = filled();
		const uint64_t before = packs_bytes(p);
		uint64_t sound, damaged;

		give_up(p, which & 0x12, UINT64_MAX);
		give_up(p, which, UINT64_MAX);
		assert_true(packs_bytes(p) <= before - gone * (LEN - 8192));
		p = reopen(p);
		assert_int_equal(found(p, 0), ALL & ~which);
		OK(packs_verify(p, NULL, &sound, &damaged));
		assert_int_equal(sound, PIECES - gone);
		assert_int_equal(damaged, 0);
		packs_close(p);
	}
}

/* The index may say, after a crash, that the packs are known up to the middle of what went. */
static void test_walk_begins_between(void **state)
{
	struct packs *p = filled();
	const uint64_t walked = pieces[1].addr + LEN;

	(void)state;
	give_up(p, 0x07, walked);
	p = reopen(p);
	assert_int_equal(found(p, walked), ALL & ~0x07u);
	packs_close(p);
}

static void test_another_stands_there(void **state)
{
	struct packs *p = filled();
	struct pack_piece wrong[3] = {pieces[0], pieces[1], pieces[2]};

	(void)state;
	wrong[0].name = pieces[3].name;
	wrong[1].len--;
	wrong[2].addr += 4096;
	OK(packs_free(p, wrong, 3, UINT64_MAX));
	p = reopen(p);
	assert_int_equal(found(p, 0), ALL);
	packs_close(p);
}

/* An index that is made anew must not learn of a piece that rots in an older pack. */
static void test_first_walk_verifies(void **state)
{
	struct packs *p = filled();
	char path[128];

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/00000001", dir);
	const int fd = open(path, O_WRONLY | O_CLOEXEC);
	assert_int_equal(pwrite(fd, "?", 1, (off_t)(pieces[1].addr & UINT32_MAX) + 9), 1);
	assert_int_equal(close(fd), 0);
	assert_int_equal(found(p, 0), ALL & ~2u);
	packs_close(p);
}

/* Let a page of the first block of the last pack be unwritten. */
static void leave_hole(void)
{
	char path[128];

	(void)snprintf(path, sizeof(path), "%s/00000002", dir);
	const int fd = open(path, O_WRONLY | O_CLOEXEC);

	assert_int_equal(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 8192, 4096), 0);
	assert_int_equal(close(fd), 0);
}

static uint64_t damaged_bytes(struct packs *p)
{
	uint64_t sound, damaged;

	OK(packs_verify(p, NULL, &sound, &damaged));
	return damaged;
}

static void test_a_hole_from_a_power_cut_is_no_damage(void **state)
{
	static const uint8_t data[LEN];
	struct packs *p = filled();
	struct pack_piece later;

	(void)state;
	packs_close(p);
	leave_hole();
	OK(packs_open(open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), PACK_BYTES, true, &broken,
		      &p));
	assert_int_equal(damaged_bytes(p), 0);
	p = reopen(p);
	assert_int_equal(found(p, 0), ALL & ~(1u << 4));
	hash_blake(BYTES_OF(data), &later.name);
	while (packs_last(p) == 2)
		OK(packs_write(p, SEAL_CHUNK, &later.name, BYTES_OF(data), &later.addr));
	assert_int_equal(damaged_bytes(p), 0);
	packs_close(p);
}

static void test_zeros_on_the_disk_are_damage(void **state)
{
	static const uint8_t zeros[4096];
	struct packs *p = filled();
	char path[128];

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/00000002", dir);
	const int fd = open(path, O_WRONLY | O_CLOEXEC);

	assert_int_equal(pwrite(fd, zeros, sizeof(zeros), 8192), sizeof(zeros));
	assert_int_equal(close(fd), 0);
	assert_int_equal(damaged_bytes(p), PACK_HEAD + LEN);
	packs_close(p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_choice),
		cmocka_unit_test(test_walk_begins_between),
		cmocka_unit_test(test_another_stands_there),
		cmocka_unit_test(test_first_walk_verifies),
		cmocka_unit_test(test_a_hole_from_a_power_cut_is_no_damage),
		cmocka_unit_test(test_zeros_on_the_disk_are_damage),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
