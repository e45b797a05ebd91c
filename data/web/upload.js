// SPDX-License-Identifier: MIT
// Upload files one after another, and show their progress.

import { authorization, call } from "./api.js";
import { el } from "./dom.js";
import { bytes, capital } from "./format.js";
import { hex } from "./paths.js";
import { redraw, refresh } from "./store.js";
import { button, muted, name } from "./widgets.js";

const EXISTS = 409;
const uploads = new Set(); // each is "waiting", "asking", "sending" or "failed"
let queue = Promise.resolve();
let serial = 0;

const put = (upload) => new Promise((resolve) => {
  const request = new XMLHttpRequest(); // fetch() reports no progress
  request.open("PUT", `api/upload/${upload.path}`);
  request.setRequestHeader("Authorization", authorization());
  if (upload.replaces) request.setRequestHeader("If-Match", "*");
  request.upload.onprogress = ({ loaded }) => {
    upload.sent = loaded;
    redraw();
  };
  request.onloadend = () => resolve({
    exists: request.status === EXISTS,
    error: request.status !== 201 && (request.responseText || "the upload was interrupted"),
  });
  Object.assign(upload, { request, state: "sending" });
  request.send(upload.file);
});

// A browser hides a refusal that comes while it is sending, so the upload is checked first.
async function run(upload) {
  let result = await call("upload_check", { path_hex: upload.path, size: upload.file.size });
  if (!uploads.has(upload)) return;
  if (!result.error && (!result.exists || upload.replaces)) result = await put(upload);
  Object.assign(upload, { state: result.exists ? "asking" : "failed", error: result.error });
  if (!result.exists && !result.error) uploads.delete(upload);
  if (![...uploads].some(({ state }) => state === "waiting")) refresh({ afterAction: true });
  redraw();
}

function enqueue(upload, replaces) {
  uploads.add(Object.assign(upload, { state: "waiting", sent: 0, replaces }));
  queue = queue.then(() => run(upload));
}

// dir is FOLDER/PATH in hexadecimal.
export function upload(dir, files) {
  for (const file of files) enqueue({ file, path: dir + hex(`/${file.name}`), key: serial++ }, false);
  redraw();
}

export function uploadButton(dir) {
  const onchange = ({ target }) => {
    upload(dir, [...target.files]);
    target.value = "";
  };
  return [
    el("input", { type: "file", multiple: true, hidden: true, "data-fixed": true, "data-key": dir, onchange }),
    button("Upload", ({ target }) => target.previousSibling.click(), { class: "primary" }),
  ];
}

function row(one) {
  const { file, state } = one;
  const control = (verb, action) => button(verb, () => {
    action();
    redraw();
  }, { class: "small", "data-key": verb, "aria-label": `${verb} ${file.name}` });
  const remarks = {
    asking: "This file exists. If you replace it, the old version stays in the history.",
    failed: capital(one.error || ""),
  };
  return el("li", { class: state, "data-key": one.key },
    el("strong", {}, name(file.name)),
    !remarks[state] && el("progress", { max: file.size || 1, value: one.sent, "aria-label": file.name }),
    muted(remarks[state] ?? `${bytes(one.sent)} of ${bytes(file.size)}`),
    state === "asking" && control("Replace", () => enqueue(one, true)),
    state === "failed" && control("Retry", () => enqueue(one, false)),
    control("Cancel", () => uploads.delete(one) && one.request?.abort()));
}

export const uploadList = () => uploads.size > 0 && el("ul", { class: "uploads" }, [...uploads].map(row));

window.addEventListener("beforeunload", (event) => {
  if ([...uploads].some(({ state }) => state === "sending")) event.preventDefault();
});
