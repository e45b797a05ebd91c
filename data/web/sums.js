// SPDX-License-Identifier: MIT
// The true sizes of directories that were too large to add up for a listing.

import { call } from "./api.js";
import { childOf } from "./paths.js";
import { redraw } from "./store.js";

const PAUSE_FACTOR = 200; // times the duration of a sum, before any is repeated

let known = new Map();
let isBusy = false;
let nextAt = 0;

async function addUp(sum) {
  const began = performance.now();
  isBusy = true;
  const entry = (await call("list_entry", { path_hex: sum.path })).entries?.[0];
  isBusy = false;
  Object.assign(sum, { entry, at: performance.now() });
  nextAt = sum.at + PAUSE_FACTOR * (sum.at - began);
  redraw();
}

// Return the entries with the sums that are known, and request one more.
export function withSums(entries, dir) {
  const before = known;
  known = new Map();
  const result = entries.map((entry) => {
    if (entry.whole) return entry;
    const path = childOf(dir, entry).hex;
    const key = [path, entry.modified_ms, entry.pin, entry.kept_here].join();
    known.set(key, before.get(key) ?? { path, at: 0 });
    return { ...entry, ...known.get(key).entry, name: entry.name, name_hex: entry.name_hex };
  });
  const [oldest] = [...known.values()].sort((a, b) => a.at - b.at);
  if (oldest && !isBusy && (!oldest.at || performance.now() > nextAt)) addUp(oldest);
  return result;
}
