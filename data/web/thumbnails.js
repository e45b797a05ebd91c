// SPDX-License-Identifier: MIT
// Load the thumbnails that are on the screen, a few at a time.
//
// A picture without an embedded thumbnail has to be downloaded whole. If that uses the network, each
// screenful of an album has an allowance, which the user can lift for that album.

import { call } from "./api.js";
import { el } from "./dom.js";
import { findThumbnail } from "./exif.js";
import { canShow } from "./formats.js";
import { redraw } from "./store.js";
import { button, muted } from "./widgets.js";

const SIDE = 240; // pixels
const MARGIN = 150; // pixels beyond the screen
const READ_BYTES = 16 << 10, HEADER_MAX = 256 << 10;
const SCREEN_BYTES = 2 << 20;
const LOCAL_BYTES_MAX = 64 << 20; // of one picture that is on this computer
const LOADS_MAX = 3, CACHED_MAX = 300;
const RETRY_MS = 10000, TIMEOUT_MS = 60000;
// The matrix that turns a picture upright, for each Exif orientation from 1 to 8.
const UPRIGHT = [[1, 0, 0, 1], [-1, 0, 0, 1], [-1, 0, 0, -1], [1, 0, 0, -1],
  [0, 1, 1, 0], [0, 1, -1, 0], [0, -1, -1, 0], [0, -1, 1, 0]];

const cache = new Map(); // the least recently shown is first
let loads = 0;
let album = {}; // {key, allowance, screens: the bytes that each has spent}

// Fit an SVG file into a square. Only an <img> can decode one.
async function drawing(src) {
  const image = el("img", { src });
  if (!await image.decode().then(() => true, () => false)) return undefined;
  const [width, height] = [image.width, image.height].map((n) => (SIDE * n) / Math.max(image.width, image.height) || SIDE);
  const pen = el("canvas", { width: SIDE, height: SIDE }).getContext("2d");
  pen.drawImage(image, (SIDE - width) / 2, (SIDE - height) / 2, width, height);
  return pen.canvas;
}

// Crop to a square, without the black bars that pad the thumbnail of a wide photo.
async function square(blob, { orientation = 1, aspect = 1 }) {
  const image = await createImageBitmap(blob).catch(() => undefined);
  if (!image) return undefined;
  const { width, height } = image;
  const side = Math.min(width, height, Math.max(width, height) / aspect);
  const pen = el("canvas", { width: SIDE, height: SIDE }).getContext("2d");
  pen.imageSmoothingQuality = "high";
  pen.setTransform(...UPRIGHT[orientation - 1], SIDE / 2, SIDE / 2);
  pen.drawImage(image, (width - side) / 2, (height - side) / 2, side, side, -SIDE / 2, -SIDE / 2, SIDE, SIDE);
  image.close();
  return pen.canvas;
}

// Return a function that takes bytes from the allowance of a screenful, or returns false.
const spenderFor = (from, screen) => (bytes) => {
  const total = (from.screens[screen] ?? 0) + bytes;
  if (total <= from.allowance) from.screens[screen] = total;
  return total <= from.allowance;
};

// Return {canvas}, which is undefined if the browser cannot decode the file, or {isTooLarge}.
async function download({ path, isLocal }, spend) {
  const file = await call("file", { path_hex: path.hex });
  if (file.error) throw new Error(file.error);
  let start = new Blob(), found = file.media_type === "image/jpeg" ? { needs: 1 } : {};
  async function readTo(end) {
    const response = await fetch(file.url,
      { headers: { Range: `bytes=${start.size}-${end - 1}` }, signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (response.status !== 206) throw new Error(response.statusText);
    start = new Blob([start, await response.arrayBuffer()]);
  }
  while (found.needs <= Math.min(file.size, HEADER_MAX)) {
    await readTo(Math.max(found.needs, start.size + READ_BYTES));
    found = findThumbnail(new Uint8Array(await start.arrayBuffer()));
  }
  const canvas = found.jpeg && await square(new Blob([found.jpeg]), found);
  if (canvas) return { canvas };
  const isFree = isLocal && file.size <= LOCAL_BYTES_MAX;
  if (!isFree && !spend(file.size - start.size)) return { isTooLarge: true };
  if (file.media_type === "image/svg+xml") return { canvas: await drawing(file.url) };
  if (start.size < file.size) await readTo(file.size);
  return { canvas: await square(start, {}) };
}

async function load(item, spend) {
  item.isRequested = true;
  loads++;
  try {
    Object.assign(item, await download(item, spend));
  } catch {
    setTimeout(() => {
      item.isRequested = false;
      fillScreen();
    }, RETRY_MS);
  }
  loads--;
  if (item.isTooLarge && !document.querySelector(".all-previews")) redraw();
  fillScreen();
}

function fillScreen() {
  for (const frame of document.querySelectorAll(".thumbnail:empty")) {
    const item = cache.get(frame.dataset.key);
    if (item.canvas) frame.append(item.canvas);
    if (item.isRequested || loads >= LOADS_MAX) continue;
    const { top, bottom } = frame.getBoundingClientRect();
    if (bottom <= -MARGIN || top >= innerHeight + MARGIN) continue;
    load(item, spenderFor(album, Math.floor((scrollY + top) / innerHeight)));
  }
}

function retry(item) {
  if (item.isTooLarge) Object.assign(item, { isTooLarge: false, isRequested: false });
}

const keyOf = (path, entry) => [path.hex, entry.size, entry.modified_ms, entry.stamp].join();

// Return an element that will receive the thumbnail of a file. With isLocal, it needs no network.
export function thumbnail(path, entry, isLocal) {
  if (!canShow(entry.media_type)) return undefined;
  const key = keyOf(path, entry), item = cache.get(key) ?? { path };
  if (isLocal && !item.isLocal) retry(item);
  item.isLocal = isLocal;
  cache.delete(key);
  cache.set(key, item);
  if (cache.size > CACHED_MAX) cache.delete(cache.keys().next().value);
  return el("span", { class: "thumbnail", "data-key": key, "data-fixed": true });
}

function liftAllowance() {
  album.allowance = Infinity;
  cache.forEach(retry);
  redraw();
}

// Make a grid of tiles, and start to load their thumbnails. key identifies the album.
export function grid(tiles, key) {
  if (album.key !== key) album = { key, allowance: SCREEN_BYTES, screens: [] };
  const list = el("ul", { class: "tiles" }, tiles);
  const isIncomplete = [...list.querySelectorAll(".thumbnail")].some(({ dataset }) => cache.get(dataset.key).isTooLarge);
  queueMicrotask(fillScreen);
  return [list, isIncomplete && el("p", { class: "all-previews buttons" },
    muted("Some pictures have no thumbnail."), button("Load them whole", liftAllowance, { class: "small" }))];
}

for (const event of ["scroll", "resize"]) window.addEventListener(event, fillScreen);
