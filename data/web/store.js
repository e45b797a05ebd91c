// SPDX-License-Identifier: MIT
// The answers that the current view uses. Each is requested again for as long as the view uses it
// and the page is visible.

import { call } from "./api.js";

const EXIT_FALSE = 4; // asking again would give the same error
const PAUSE_MIN_MS = 2000;
const PAUSE_MAX_MS = 60000;
const PAUSE_FACTOR = 200; // times the duration of a request, which limits the daemon's load
const OUTDATED_FACTOR = 20; // the same, once the answer is known to be outdated
const FOLLOW_UPS = 5; // requests without that limit after an action, to show its progress

export const UNTIL_ACTION = "until an action";

const entries = new Map();
let drawView = () => {};

// Draw the page, and forget the answers that it did not use.
export function redraw() {
  for (const entry of entries.values()) entry.used = false;
  drawView();
  for (const [key, entry] of entries) {
    if (entry.used) continue;
    clearTimeout(entry.timer);
    entries.delete(key);
  }
}

export function startDrawing(draw) {
  drawView = draw;
  redraw();
}

function loadAfter(entry, pause) {
  clearTimeout(entry.timer);
  entry.timer = setTimeout(() => document.hidden || load(entry), pause);
}

async function load(entry) {
  const began = performance.now();
  const request = ++entry.requests;
  const { stamp } = entry;
  clearTimeout(entry.timer);
  entry.answered = undefined;
  const value = await call(entry.name, entry.parameters);
  if (!entry.used || request !== entry.requests) return;

  const now = performance.now();
  entry.outage = value.unreachable && entry.value && !entry.value.error && value.error;
  if (!entry.outage) entry.value = value;
  entry.answered = { stamp, nextAt: now + Math.min(OUTDATED_FACTOR * (now - began), PAUSE_MAX_MS) };
  if (!entry.once || (value.error && value.exit !== EXIT_FALSE)) {
    const duration = value.error || entry.followUps-- > 0 ? 0 : now - began;
    const pause = (!entry.outage && entry.everyMs) ||
      Math.min(Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * duration), PAUSE_MAX_MS);
    loadAfter(entry, pause);
  }
  redraw();
}

// Return the latest answer to a query, or initial until the first one arrives. With once, the
// answer never changes, and with UNTIL_ACTION only after an action.
// everyMs fixes the pause, for a query whose cost the server limits. When
// stamp changes, the answer is outdated, and is requested again sooner, unless isFinal(answer).
export function query(name, parameters = {}, { once, everyMs, stamp, isFinal, initial } = {}) {
  const key = JSON.stringify([name, parameters]);
  if (!entries.has(key)) {
    entries.set(key, { name, parameters, once, everyMs, stamp, value: initial, requests: 0, followUps: 0 });
    load(entries.get(key));
  }
  const entry = entries.get(key);
  Object.assign(entry, { used: true, stamp });
  if (entry.answered && entry.answered.stamp !== stamp && !isFinal?.(entry.value)) {
    loadAfter(entry, entry.answered.nextAt - performance.now());
    entry.answered = undefined;
  }
  return entry.value;
}

// Return the reason why the page shows earlier answers, if it does.
export const outage = () => [...entries.values()].find((entry) => entry.used && entry.outage)?.outage;

export function refresh({ afterAction } = {}) {
  for (const entry of entries.values()) {
    if (afterAction) entry.followUps = FOLLOW_UPS;
    if (!entry.once || entry.value?.error || (afterAction && entry.once === UNTIL_ACTION)) load(entry);
  }
}

document.addEventListener("visibilitychange", () => document.hidden || refresh());
