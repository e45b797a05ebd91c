// SPDX-License-Identifier: MIT
// Upload a batch of files one after another, and wait out failures of the network.
//
// Files whose names are taken wait until the end, so one question covers exactly those files. Unless
// the user chooses Replace, the server keeps both and drops an identical copy, so a retry is safe.
// Replace applies only to the contents that the question was about, which a stamp identifies.
//
// A large file is sent with a checksum. By that, the server finds the bytes of an earlier attempt,
// also after the page was reloaded, and says at which offset to continue.

import { authorization, call, needsLogin, refusal } from "./api.js";
import { closeDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { bytes, count, number } from "./format.js";
import { hex } from "./paths.js";
import { refresh } from "./store.js";
import { button, icon, muted, name } from "./widgets.js";

const RETRY_MS = 2000;
const STALL_MS = 60000; // without progress
const BREAKS_MAX = 5; // of one file without progress, although the server answers in between
const NAMES_MAX = 50;
const UNREADABLE = "the browser cannot read it";
const PART_BYTES = 1 << 20; // as in the daemon
const TRANSIENT_EXITS = [5, 7];
const EXIT_CONFLICT = 8;

// An item is {dir, name, file, state}; a directory has no file. Its state is "queued", "asking",
// "uploaded", "identical", "skipped" or "failed". The batch remembers the directories that it has made.
const newBatch = () => ({ items: [], made: new Set() });
let batch = newBatch();

const itemsIn = (...states) => batch.items.filter(({ state }) => states.includes(state));
const pathOf = (item) => item.dir + hex(`/${item.name}`);
const sizeOf = (items) => items.reduce((sum, { file }) => sum + (file?.size ?? 0), 0);

async function sha256(data) {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", data));
  return [...digest].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

// Compute the checksum that the daemon verifies. Return undefined if the batch is cancelled.
async function checksumOf(file, own) {
  let checksum = "0".repeat(64);
  for (let at = 0; at < file.size; at += PART_BYTES) {
    if (own !== batch) return undefined;
    const part = await sha256(await file.slice(at, at + PART_BYTES).arrayBuffer());
    checksum = await sha256(new TextEncoder().encode(checksum + part));
  }
  return checksum;
}

const put = (item, own) => new Promise((resolve) => {
  const { checksum, offset } = item, rest = item.file.slice(offset);
  const request = own.request = new XMLHttpRequest(); // fetch() reports no progress
  let timer;
  request.open("PUT", `api/upload/${pathOf(item)}`);
  request.setRequestHeader("Authorization", authorization());
  request.setRequestHeader("Peerfs-Modified", Math.max(0, item.file.lastModified));
  if (checksum) request.setRequestHeader("Peerfs-Checksum", checksum);
  if (offset) request.setRequestHeader("Peerfs-Offset", offset);
  request.setRequestHeader(...item.choice === "replace" ? ["If-Match", "*"] : ["Peerfs-Keep-Both", "yes"]);
  if (item.choice === "replace") request.setRequestHeader("Peerfs-Stamp", item.stamp);
  request.upload.onloadstart = request.upload.onprogress = ({ loaded }) => {
    clearTimeout(timer);
    // After the last byte, the server may need minutes to store a large file.
    timer = setTimeout(() => request.abort(), loaded < rest.size ? STALL_MS : 10 * STALL_MS);
    Object.assign(own, { sent: offset + loaded, obstacle: undefined });
    draw();
  };
  request.onloadend = () => {
    const { status } = request, state = { 200: "identical", 201: "uploaded" }[status];
    clearTimeout(timer);
    if (state) resolve({ state });
    else if (status) resolve(refusal(status, request.getResponseHeader("Content-Type"), request.responseText));
    else resolve({ error: "the upload was interrupted, or the file cannot be read", unreachable: true });
  };
  request.send(rest);
});

// Make the directories of an item, each only once, so that none comes back after it was renamed.
// Return the failure, if any.
async function makeDirectories(item, own) {
  let path = item.dir;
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

// A browser hides a refusal that comes while it is sending, so the upload is checked first.
async function attempt(item, own) {
  const { file } = item;
  if (item.isUnreadable) return { error: UNREADABLE };
  const failure = await makeDirectories(item, own);
  if (failure || !file) return failure ?? { state: "uploaded" };
  try {
    if (file.size > PART_BYTES && crypto.subtle) item.checksum ??= await checksumOf(file, own);
  } catch {
    return { error: UNREADABLE };
  }
  const found = await call("upload_check",
    { path_hex: pathOf(item), size: file.size, keep_both: item.choice !== "replace", checksum: item.checksum });
  if (found.error || own !== batch) return found;
  if (found.offset > item.offset) item.breaks = 0;
  item.offset = found.offset ?? 0;
  const looksIdentical = found.size === file.size && found.modified_ms === file.lastModified;
  if (!item.choice) item.stamp = found.stamp;
  if (item.choice === "replace" && found.exists && !found.stamp.startsWith(item.stamp)) {
    if (!looksIdentical) return { error: "it has changed since it was shown. Look at it again." };
    item.choice = "both"; // an earlier attempt has probably arrived, and only its reply was lost
  }
  if (found.exists && !looksIdentical && !item.choice) return { state: "asking" };
  item.choice ??= "both";
  const result = await put(item, own);
  return result.unreachable && ++item.breaks >= BREAKS_MAX ? { error: result.error } : result;
}

async function run(own) {
  own.isRunning = true;
  const awake = navigator.wakeLock?.request().catch(() => {});
  for (let item; own === batch && (item = itemsIn("queued")[0]);) {
    const { state, error, exit, unreachable } = await attempt(item, own);
    own.obstacle = (unreachable || TRANSIENT_EXITS.includes(exit) || needsLogin({ error })) && error;
    if (!own.obstacle) {
      Object.assign(item, { state: error ? "failed" : state, error });
      own.sent = 0;
    }
    draw();
    if (own.obstacle) await new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });
  }
  own.isRunning = false;
  refresh({ afterAction: true });
  (await awake)?.release();
}

function resume(items, changes) {
  for (const item of items) Object.assign(item, { state: "queued", breaks: 0 }, changes);
  if (!batch.isRunning) run(batch);
  draw();
}

function dismiss() {
  batch.request?.abort();
  batch = newBatch();
  draw();
}

// dir is FOLDER/PATH in hexadecimal. Files of one batch never replace each other.
function add(dir, items) {
  if (!itemsIn("queued", "asking", "failed").length) dismiss();
  batch.made.clear();
  const paths = new Set(itemsIn("queued", "asking").map(pathOf));
  for (const item of items) {
    item.dir = dir;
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
  items.slice(0, NAMES_MAX).map((item) => el("li", {}, name(item.name), item.error && `: ${item.error}`)),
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
      button("Cancel", dismiss, { class: "small" }));
  }
  if (asking.length) {
    return panel("warning", `${count(asking.length, "name is", "names are")} already in use`,
      [names(asking), muted("A replaced file is lost when its history expires.")],
      button("Keep both", () => resume(asking, { choice: "both" }), { class: "primary accent" }),
      button("Skip", () => resume(asking, { state: "skipped" })),
      button("Replace", () => resume(asking, { choice: "replace" })));
  }
  const totals = Object.entries({ uploaded: "uploaded", identical: "already here", skipped: "skipped", failed: "failed" })
    .filter(([state]) => itemsIn(state).length).map(([state, text]) => `${number(itemsIn(state).length)} ${text}`);
  return panel(failed.length ? "error" : "good", totals.join(", "), failed.length > 0 && names(failed),
    failed.length > 0 && button("Retry all", () => resume(failed, { choice: undefined }), { class: "small" }),
    button("Done", dismiss, { class: "small" }));
}

function draw() {
  patch(document.getElementById("uploads"), batch.items.length > 0 && status());
}

window.addEventListener("beforeunload", (event) => {
  if (itemsIn("queued", "asking").length) event.preventDefault();
});
