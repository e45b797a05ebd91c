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
const TIMEOUT_FACTOR = 6; // times the lifetime of an answer, before its request is sent again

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
    clearTimeout(entry.expiry);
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

// The monotonic clock stands still while the computer sleeps, and the wall clock may be set back.
const ageOf = ({ began, beganAt }) => Math.max(performance.now() - began, Date.now() - beganAt);

function expire(entry) {
  clearTimeout(entry.expiry);
  if (!entry.fresh) return;
  entry.fresh = undefined;
  redraw();
}

// An answer is as old as its request.
function renew(entry, asked) {
  const leftMs = entry.lastsMs - ageOf(asked);
  clearTimeout(entry.expiry);
  entry.fresh = leftMs > 0 && !document.hidden && asked;
  if (entry.fresh) entry.expiry = setTimeout(() => expire(entry), leftMs);
}

async function load(entry) {
  if (entry.fresh && ageOf(entry.fresh) > entry.lastsMs) expire(entry);
  const began = performance.now(), beganAt = Date.now();
  const request = ++entry.requests;
  const { stamp } = entry;
  clearTimeout(entry.timer);
  entry.answered = undefined;
  const value = await call(entry.name, entry.parameters, entry.lastsMs && TIMEOUT_FACTOR * entry.lastsMs);
  if (!entry.used || request !== entry.requests) return;

  const now = performance.now();
  entry.outage = value.unreachable && entry.value && !entry.value.error && value.error;
  if (!entry.outage) entry.value = value;
  if (!entry.outage && entry.lastsMs) renew(entry, { began, beganAt });
  entry.answered = { stamp, nextAt: now + Math.min(OUTDATED_FACTOR * (now - began), PAUSE_MAX_MS) };
  if (!entry.once || (value.error && value.exit !== EXIT_FALSE)) {
    const duration = value.error || entry.followUps-- > 0 ? 0 : now - began;
    const pause = (!entry.outage && entry.everyMs) ||
      Math.min(Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * duration), PAUSE_MAX_MS);
    loadAfter(entry, pause);
  }
  redraw();
}

// Return the latest answer to a query, or undefined until the first one arrives. With once, the
// answer never changes, and with UNTIL_ACTION only after an action.
// everyMs fixes the pause, for a query whose cost the server limits. When
// stamp changes, the answer is outdated, and is requested again sooner, unless isFinal(answer).
// After lastsMs, or once the page is hidden, an answer makes hasExpired() true.
export function query(name, parameters = {}, { once, everyMs, lastsMs, stamp, isFinal } = {}) {
  const key = JSON.stringify([name, parameters]);
  if (!entries.has(key)) {
    entries.set(key, { name, parameters, once, everyMs, lastsMs, stamp, requests: 0, followUps: 0 });
    load(entries.get(key));
  }
  const entry = entries.get(key);
  Object.assign(entry, { used: true, stamp: stamp ?? entry.stamp });
  if (entry.answered && entry.answered.stamp !== entry.stamp && !isFinal?.(entry.value)) {
    loadAfter(entry, entry.everyMs ? 0 : entry.answered.nextAt - performance.now());
    entry.answered = undefined;
  }
  return entry.value;
}

// Return the reason why the page shows earlier answers, if it does.
export const outage = () => [...entries.values()].find((entry) => entry.used && entry.outage)?.outage;

export const hasExpired = () => [...entries.values()].some((entry) => entry.used && entry.lastsMs && entry.value && !entry.fresh);

export function refresh({ afterAction } = {}) {
  for (const entry of entries.values()) {
    if (afterAction) entry.followUps = FOLLOW_UPS;
    if (!entry.once || entry.value?.error || (afterAction && entry.once === UNTIL_ACTION)) load(entry);
  }
}

document.addEventListener("visibilitychange", () => (document.hidden ? entries.forEach(expire) : refresh()));
