// SPDX-License-Identifier: MIT
// The page of a link that receives files. It shows only what this tab has sent.

import { refusal } from "./api.js";
import { el, patch } from "./dom.js";
import { bytes, count, number, sentence, time } from "./format.js";
import { hex } from "./paths.js";
import { UNREADABLE, addChecksum, isTransient, pause, send } from "./sending.js";
import { button, failure, icon, loading, muted, name } from "./widgets.js";

const ROWS_MAX = 200;
const EXIT_NO_SUCH = 10;
const STATES = {
  failed: { tone: "error" },
  refused: { tone: "error" },
  queued: { tone: "note", text: "Waiting" },
  uploaded: { tone: "good", text: "Arrived" },
};

const base = location.pathname.split("/").at(-1); // a proxy may put more before it
const items = []; // each is {file, state}, with a key of STATES
let link, running;

const itemsIn = (state) => items.filter((item) => item.state === state);

async function post(operation, parameters = {}) {
  try {
    const response = await fetch(`${base}/${operation}`, { method: "POST", body: JSON.stringify(parameters) });
    if (response.ok) return await response.json();
    return refusal(response.status, response.headers.get("Content-Type"), await response.text());
  } catch {
    return { error: "the server does not answer", unreachable: true };
  }
}

async function loadLink() {
  const answer = await post("open");
  if (!isTransient(answer) || !link?.expires_ms) link = answer;
  draw();
  if (isTransient(link)) pause().then(loadLink);
}

async function attempt(item, signal) {
  const { file } = item, nameHex = hex(file.name);
  if (!await addChecksum(item, signal)) return { error: UNREADABLE };
  const found = await post("check",
    { name_hex: nameHex, size: file.size, checksum: item.checksum, was_sent: item.sent === file.size });
  if (found.error || found.arrived || signal.aborted) return found;
  const onProgress = (sent) => {
    Object.assign(item, { sent, obstacle: undefined });
    draw();
  };
  const headers = { "Peerfs-Modified": Math.max(0, file.lastModified) };
  return send(item, found, { url: `${base}/${nameHex}`, headers, signal, onProgress });
}

async function run() {
  const { signal } = running = new AbortController();
  const awake = navigator.wakeLock?.request().catch(() => {});
  for (let item; !signal.aborted && (item = itemsIn("queued")[0]);) {
    const result = await attempt(item, signal), { error } = result;
    if (signal.aborted) break;
    if (result.exit === EXIT_NO_SUCH) link = result;
    if (isTransient(result)) item.obstacle = error;
    else Object.assign(item, { state: error ? "failed" : "uploaded", error });
    draw();
    if (isTransient(result)) await pause();
  }
  if (!signal.aborted) running = undefined;
  loadLink();
  (await awake)?.release();
}

function enqueue(some) {
  for (const item of some) Object.assign(item, { state: "queued", breaks: 0, error: undefined, obstacle: undefined });
  if (!running) run();
  draw();
}

function add(files) {
  const added = files.map((file) => ({ file }));
  items.push(...added);
  enqueue(added);
}

function cancel() {
  running?.abort();
  running = undefined;
  for (const item of itemsIn("queued")) {
    const isUnsure = item.sent === item.file.size;
    Object.assign(item, { state: "failed", error: isUnsure ? "cancelled, but it may have arrived" : "cancelled" });
  }
  draw();
}

function row({ file, state, error, obstacle, sent }, isCurrent) {
  const progress = obstacle ? `Waiting to continue: ${obstacle}` : `${bytes(sent ?? 0)} of ${bytes(file.size)}`;
  return el("li", { class: STATES[state].tone }, icon(STATES[state].tone), el("div", {},
    el("p", {}, name(file.name)),
    isCurrent && el("progress", { max: file.size || 1, value: sent ?? 0, "aria-label": "Upload" }),
    el("p", {}, muted(isCurrent ? progress : sentence(error ?? STATES[state].text)),
      state === "uploaded" && file.name.startsWith(".") && muted(", with “_” instead of the first dot"))));
}

function list() {
  const queued = itemsIn("queued"), failed = itemsIn("failed"), arrived = itemsIn("uploaded");
  const rows = [...queued.slice(0, 1), ...itemsIn("refused"), ...failed, ...queued.slice(1), ...arrived];
  const total = `${number(arrived.length)} of ${count(items.length, "file")} arrived.`;
  return el("section", { class: "card" },
    el("div", { class: "card-head" },
      el("p", { class: "summary", role: "status" }, total, queued.length > 0 && " Keep this page open."),
      queued.length > 0 ? button("Cancel", cancel)
        : failed.length > 0 && !link.error && button("Try again", () => enqueue(failed))),
    el("ul", { class: "sent" }, rows.slice(0, ROWS_MAX).map((item) => row(item, item === queued[0]))),
    rows.length > ROWS_MAX && muted(`and ${number(rows.length - ROWS_MAX)} more`));
}

function room({ room: left, disk_room: diskRoom }) {
  if (diskRoom === undefined) return `The link takes ${bytes(left)} more.`;
  return `The server has ${diskRoom ? `only ${bytes(diskRoom)} of free space` : "no free space for files"} now. ` +
    "If you need more, tell the sender of this link.";
}

function offer() {
  if (!link) return loading();
  if (link.error) return failure(link.error);
  const onchange = ({ target }) => {
    add([...target.files]);
    target.value = "";
  };
  return [
    el("p", {}, "Your files go to the sender of this link. Nobody can read or change them through the link."),
    el("input", { type: "file", multiple: true, hidden: true, "data-fixed": true, onchange }),
    button("Choose files", ({ target }) => target.previousSibling.click(), { class: "primary" }),
    el("p", { class: "muted" }, room(link), el("br"), `It works until ${time(link.expires_ms)}.`),
  ];
}

function draw() {
  patch(document.getElementById("main"), el("div", { class: "view" },
    el("section", { class: "card" }, el("h1", {}, "Send files"), offer()), items.length > 0 && list()));
}

// Without these two, the browser would leave the page to show a dropped file.
window.addEventListener("dragover", (event) => event.preventDefault());
window.addEventListener("drop", (event) => {
  event.preventDefault();
  if (!link?.expires_ms) return;
  const dropped = [...event.dataTransfer.items].filter(({ kind }) => kind === "file");
  const isDirectory = (entry) => entry.webkitGetAsEntry()?.isDirectory;
  items.push(...dropped.filter(isDirectory).map((entry) =>
    ({ file: entry.getAsFile(), state: "refused", error: "a directory cannot be sent. Make a zip of it." })));
  add(dropped.filter((entry) => !isDirectory(entry)).map((entry) => entry.getAsFile()));
});

window.addEventListener("beforeunload", (event) => {
  if (itemsIn("queued").length) event.preventDefault();
});

draw();
loadLink();
