/* SPDX-License-Identifier: MIT */
/* merge_text.h - three-way merge of text files with diff3 */
#ifndef MERGE_TEXT_H
#define MERGE_TEXT_H

#include "base/wr.h"

/* Merge files[1] and files[2], whose common ancestor is files[0], into the empty *ret.  Returns
 * NULL, or the reason why they cannot be merged. */
const char *merge_text_run(const struct bytes files[3], struct wr *ret);

/* Append the text in diff3's output to *ret.  Returns false if edits overlap. */
bool merge_text_parse(struct bytes output, struct wr *ret);

#endif
