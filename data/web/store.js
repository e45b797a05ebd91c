// SPDX-License-Identifier: MIT
// The answers that the current view uses. Each is requested again for as long as the view uses it
// and the page is visible.

import { call } from "./api.js";

const EXIT_FALSE = 4; // asking again would give the same error
const PAUSE_MIN_MS = 2000;
const PAUSE_MAX_MS = 60000;
const PAUSE_FACTOR = 200; // times the duration of a request, which limits the daemon's load
const FOLLOW_UPS = 5; // requests without that limit after an action, to show its progress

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

async function load(entry) {
  const began = performance.now();
  const request = ++entry.requests;
  clearTimeout(entry.timer);
  const value = await call(entry.name, entry.parameters);
  if (!entry.used || request !== entry.requests) return;

  entry.value = value;
  if (!entry.once || (value.error && value.exit !== EXIT_FALSE)) {
    const duration = value.error || entry.followUps-- > 0 ? 0 : performance.now() - began;
    const pause = entry.everyMs ??
      Math.min(Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * duration), PAUSE_MAX_MS);
    entry.timer = setTimeout(() => document.hidden || load(entry), pause);
  }
  redraw();
}

// Return the latest answer to a query, or undefined until the first one arrives. With once, the
// answer never changes. everyMs fixes the pause, for a query whose cost the server limits.
export function query(name, parameters = {}, { once, everyMs } = {}) {
  const key = JSON.stringify([name, parameters]);
  if (!entries.has(key)) {
    entries.set(key, { name, parameters, once, everyMs, requests: 0, followUps: 0 });
    load(entries.get(key));
  }
  entries.get(key).used = true;
  return entries.get(key).value;
}

export function refresh({ afterAction } = {}) {
  for (const entry of entries.values()) {
    if (afterAction) entry.followUps = FOLLOW_UPS;
    if (!entry.once || entry.value?.error) load(entry);
  }
}

document.addEventListener("visibilitychange", () => document.hidden || refresh());
