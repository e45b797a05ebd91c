// SPDX-License-Identifier: MIT
/* suggest.c - choose the word that a user most likely meant */
#include "base/suggest.h"

#define WORD_MAX 32

static bool same_letter(uint8_t a, uint8_t b)
{
	const int lower = a | 0x20;

	return a == b || (lower == (b | 0x20) && lower >= 'a' && lower <= 'z');
}

size_t suggest_distance(struct bytes a, struct bytes b)
{
	uint8_t d[WORD_MAX + 1][WORD_MAX + 1] = {{0}};

	if (a.len > WORD_MAX || b.len > WORD_MAX)
		return SIZE_MAX;
	for (size_t i = 0; i <= a.len; i++) {
		for (size_t j = 0; j <= b.len; j++) {
			if (i == 0 || j == 0) {
				d[i][j] = (uint8_t)(i + j);
				continue;
			}
			int best = d[i - 1][j - 1] + !same_letter(a.at[i - 1], b.at[j - 1]);

			best = MIN(best, MIN(d[i - 1][j], d[i][j - 1]) + 1);
			if (i > 1 && j > 1 && same_letter(a.at[i - 1], b.at[j - 2]) &&
			    same_letter(a.at[i - 2], b.at[j - 1]))
				best = MIN(best, d[i - 2][j - 2] + 1);
			d[i][j] = (uint8_t)best;
		}
	}
	return d[a.len][b.len];
}

void suggest_consider(struct suggestion *s, struct bytes candidate)
{
	const struct bytes typed = bytes_text(s->typed);

	if (typed.len > WORD_MAX || candidate.len > WORD_MAX)
		return;
	const size_t distance = suggest_distance(typed, candidate);
	const bool close = distance <= (typed.len > 4 ? 2u : 1u) ||
			   (typed.len >= 3 && bytes_prefix(candidate, typed));

	if (close && (!s->best.len || distance < s->distance)) {
		s->best = candidate;
		s->distance = distance;
	}
}
