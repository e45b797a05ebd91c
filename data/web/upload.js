// SPDX-License-Identifier: MIT
// Upload a batch of files one after another, and wait out failures of the network.
//
// Files whose names are taken wait until the end, so one question covers exactly those files. Unless
// the user chooses Replace, the server keeps both and drops an identical copy, so a retry is safe.
// Replace applies only to the contents that the question was about, which a stamp identifies, and never
// to a file that has the contents of another item of the batch.
//
// If the directory is renamed meanwhile, the rest of the batch follows it.

import { authorization, call, needsLogin } from "./api.js";
import { closeDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { bytes, count, number } from "./format.js";
import { hex } from "./paths.js";
import { UNREADABLE, addChecksum, isTransient, pause, send } from "./sending.js";
import { refresh } from "./store.js";
import { button, icon, muted, name } from "./widgets.js";

const NAMES_MAX = 50;
const EXIT_CONFLICT = 8;
const TOTALS = {
  uploaded: "uploaded",
  identical: "already here",
  skipped: "skipped",
  failed: "failed",
  unsure: "may have arrived",
  cancelled: "cancelled",
};

// An item is {place, name, file, state}; a directory has no file. Its state is "queued", "asking" or a
// key of TOTALS. Its place is {dir, id}: the directory that the user has chosen. The batch remembers
// the directories that it has made.
const newBatch = () => ({ items: [], made: new Set() });
let batch = newBatch();

const itemsIn = (...states) => batch.items.filter(({ state }) => states.includes(state));
const pathOf = (item) => item.place.dir + hex(`/${item.name}`);
const sizeOf = (items) => items.reduce((sum, { file }) => sum + (file?.size ?? 0), 0);

function put(item, own, found, signal) {
  const headers = {
    Authorization: authorization(),
    "Peerfs-Modified": Math.max(0, item.file.lastModified),
    ...item.choice === "replace" ? { "If-Match": "*", "Peerfs-Stamp": item.stamp } : { "Peerfs-Keep-Both": "yes" },
  };
  const onProgress = (sent) => {
    Object.assign(own, { sent, obstacle: undefined });
    draw();
  };
  return send(item, found, { url: `api/upload/${pathOf(item)}`, headers, signal, onProgress });
}

// Make the directories of an item, each only once, so that none comes back after it was renamed.
// Return the failure, if any.
async function makeDirectories(item, own) {
  let path = item.place.dir;
  for (const step of item.name.split("/").slice(0, item.file ? -1 : undefined)) {
    path += hex(`/${step}`);
    if (own.made.has(path)) continue;
    let result = await call("mkdir", { path_hex: path });
    if (result.exit === EXIT_CONFLICT) {
      const found = await call("list_entry", { path_hex: path });
      if (found.error || found.entries[0]?.type === "dir") result = found;
    }
    if (result.error) return result;
    own.made.add(path);
  }
  return undefined;
}

// Return the part of the path, after the item's place, that has its contents now.
const storedPart = (item, storedAs) =>
  hex(`/${storedAs ? item.name.slice(0, item.name.lastIndexOf("/") + 1) + storedAs : item.name}`);

// Return true if the file at an item's path has the contents of another item.
function isTakenByBatch(item) {
  const path = pathOf(item);
  return batch.items.some(({ place, stored }) => stored && place.dir + stored === path);
}

// A browser hides a refusal that comes while it is sending, so the upload is checked first.
async function attempt(item, own, signal) {
  const { file } = item;
  if (item.isUnreadable) return { error: UNREADABLE };
  item.place.id ??= (await call("upload_directory", { path_hex: item.place.dir })).id;
  const failure = await makeDirectories(item, own);
  if (failure || !file) return failure ?? { state: "uploaded" };
  if (!await addChecksum(item, signal)) return { error: UNREADABLE };
  if (item.choice === "replace" && isTakenByBatch(item)) item.choice = "both";
  const found = await call("upload_check",
    { path_hex: pathOf(item), size: file.size, keep_both: item.choice !== "replace", checksum: item.checksum });
  if (found.error || signal.aborted) return found;
  const looksIdentical = found.size === file.size && found.modified_ms === file.lastModified;
  if (!item.choice) item.stamp = found.stamp;
  if (item.choice === "replace" && found.exists && !found.stamp.startsWith(item.stamp)) {
    if (!looksIdentical) return { error: "it has changed since it was shown. Look at it again." };
    item.choice = "both"; // an earlier attempt has probably arrived, and only its reply was lost
  }
  if (found.exists && !looksIdentical && !item.choice && !isTakenByBatch(item)) return { state: "asking" };
  item.choice ??= "both";
  return put(item, own, found, signal);
}

const obstacleOf = (result) => (isTransient(result) || needsLogin(result)) && result.error;

// Update a place that has been renamed or moved. Return {hasMoved}, or the {obstacle} to finding out.
async function follow(place, own) {
  const { dir, id } = place;
  const found = id ? await call("upload_directory", { path_hex: dir, id }) : {};
  if (obstacleOf(found)) return { obstacle: found.error };
  const now = found.path_hex ?? dir;
  place.dir = now;
  own.made = new Set([...own.made].map((path) => (path.startsWith(dir + hex("/")) ? now + path.slice(dir.length) : path)));
  return { hasMoved: now !== dir };
}

// A file that was in the way has turned out to be one of the batch, so nobody is asked to replace it.
function skipQuestionsAbout(item) {
  for (const other of itemsIn("asking")) {
    if (pathOf(other) === item.place.dir + item.stored) Object.assign(other, { state: "queued", choice: "both" });
  }
}

async function run(own) {
  const { signal } = own.running = new AbortController();
  const awake = navigator.wakeLock?.request().catch(() => {});
  for (let item; !signal.aborted && (item = itemsIn("queued")[0]);) {
    const result = await attempt(item, own, signal), { state, error, storedAs } = result;
    const isRefused = error && !obstacleOf(result) && !signal.aborted;
    const { obstacle, hasMoved } = isRefused ? await follow(item.place, own) : { obstacle: obstacleOf(result) };
    if (signal.aborted) break;
    own.obstacle = obstacle;
    if (!obstacle) own.sent = 0;
    if (!obstacle && !hasMoved) Object.assign(item, { state: error ? "failed" : state, error, storedAs });
    if (item.file && ["uploaded", "identical"].includes(item.state)) item.stored = storedPart(item, storedAs);
    if (item.state === "identical") skipQuestionsAbout(item);
    draw();
    if (obstacle) await pause();
  }
  if (!signal.aborted) own.running = undefined;
  refresh({ afterAction: true });
  (await awake)?.release();
}

function resume(items, changes) {
  for (const item of items) Object.assign(item, { state: "queued", breaks: 0 }, changes);
  if (!batch.running) run(batch);
  draw();
}

function cancel() {
  const [current] = itemsIn("queued");
  batch.running?.abort();
  for (const item of itemsIn("queued", "asking")) item.state = "cancelled";
  if (batch.sent && batch.sent === current?.file?.size) current.state = "unsure";
  Object.assign(batch, { running: undefined, obstacle: undefined, sent: 0 });
  draw();
}

function dismiss() {
  batch = newBatch();
  draw();
}

// dir is FOLDER/PATH in hexadecimal. Files of one batch never replace each other.
function add(dir, items) {
  if (!itemsIn("queued", "asking", "failed").length) dismiss();
  batch.made.clear();
  const paths = new Set(itemsIn("queued", "asking").map(pathOf)), place = { dir };
  for (const item of items) {
    item.place = place;
    if (paths.has(pathOf(item))) item.choice = "both";
    paths.add(pathOf(item));
    batch.items.push(item);
  }
  resume(items);
}

async function itemsBelow(entry) {
  const item = { name: entry.fullPath.slice(1) }, children = [];
  try {
    if (entry.isFile) return [{ ...item, file: await new Promise(entry.file.bind(entry)) }];
    const reader = entry.createReader();
    for (let some; (some = await new Promise(reader.readEntries.bind(reader))).length;) children.push(...some);
  } catch {
    return [{ ...item, isUnreadable: true }];
  }
  return children.length ? (await Promise.all(children.map(itemsBelow))).flat() : [item];
}

const itemOf = (file) => ({ file, name: file.webkitRelativePath || file.name });

export async function uploadDropped(dir, { items }) {
  const found = [...items].filter(({ kind }) => kind === "file").map((item) =>
    (item.webkitGetAsEntry()?.isDirectory ? itemsBelow(item.webkitGetAsEntry()) : itemOf(item.getAsFile())));
  add(dir, (await Promise.all(found)).flat());
}

export function uploadButton(dir, webkitdirectory = false) {
  const onchange = ({ target }) => {
    add(dir, [...target.files].map(itemOf));
    target.value = "";
    closeDialog();
  };
  return [
    el("input",
      { type: "file", multiple: true, webkitdirectory, hidden: true, "data-fixed": true, "data-key": dir, onchange }),
    button(webkitdirectory ? "Upload a directory" : "Upload", ({ target }) => target.previousSibling.click(),
      { class: !webkitdirectory && "primary" }),
  ];
}

const panel = (tone, title, body, ...buttons) => el("div", { class: `notice ${tone}`, "data-key": tone },
  icon(tone),
  el("div", {}, el("p", { class: "summary", role: "status" }, title), body, el("div", { class: "buttons end" }, buttons)));

const names = (items) => el("ul", { class: "line" },
  items.slice(0, NAMES_MAX).map((item) => el("li", {}, name(item.name),
    item.error && `: ${item.error}`, item.storedAs && [" is now ", name(item.storedAs)])),
  items.length > NAMES_MAX && el("li", {}, `and ${number(items.length - NAMES_MAX)} more`));

function status() {
  const { items, obstacle, sent = 0 } = batch;
  const queued = itemsIn("queued"), asking = itemsIn("asking"), failed = itemsIn("failed");
  if (queued.length) {
    const total = sizeOf(items), done = total - sizeOf(queued) - sizeOf(asking) + sent;
    const position = items.length - queued.length - asking.length + 1;
    return panel("note", `Uploading ${number(position)} of ${number(items.length)}`,
      el("progress", { max: total || 1, value: done, "aria-label": "Upload" }),
      muted(obstacle ? `Waiting to continue: ${obstacle}` : `${bytes(done)} of ${bytes(total)}`),
      button("Cancel", cancel, { class: "small" }));
  }
  if (asking.length) {
    return panel("warning", `${count(asking.length, "name is", "names are")} already in use`,
      [names(asking), muted("A replaced file is lost when its history expires.")],
      button("Keep both", () => resume(asking, { choice: "both" }), { class: "primary accent" }),
      button("Skip", () => resume(asking, { state: "skipped" })),
      button("Replace", () => resume(asking, { choice: "replace" })));
  }
  const totals = Object.entries(TOTALS)
    .filter(([state]) => itemsIn(state).length).map(([state, text]) => `${number(itemsIn(state).length)} ${text}`);
  const wasCancelled = itemsIn("unsure", "cancelled").length > 0;
  const arrived = itemsIn("uploaded").filter((item) => wasCancelled || item.storedAs);
  return panel(failed.length ? "error" : wasCancelled ? "note" : "good", totals.join(", "),
    [failed.length > 0 && names(failed), arrived.length > 0 && [wasCancelled && muted("Uploaded:"), names(arrived)]],
    failed.length > 0 && button("Retry all", () => resume(failed, { choice: undefined }), { class: "small" }),
    button("Done", dismiss, { class: "small" }));
}

function draw() {
  patch(document.getElementById("uploads"), batch.items.length > 0 && status());
}

window.addEventListener("beforeunload", (event) => {
  if (itemsIn("queued", "asking").length) event.preventDefault();
});
