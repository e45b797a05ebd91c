// SPDX-License-Identifier: MIT
// Send one file, so that it can continue after a cut. An item is {file}, and keeps its progress.
//
// A large file is sent with a checksum. By that, the server finds the bytes of an earlier attempt,
// also after the page was reloaded, and says at which offset to continue.

import { refusal } from "./api.js";
import { unhex } from "./paths.js";

const RETRY_MS = 2000;
const STALL_MS = 60000; // without progress
const BREAKS_MAX = 5; // of one file without progress, although the server answers in between
const PART_BYTES = 1 << 20; // as in the daemon
const TRANSIENT_EXITS = [5, 7];
const CANNOT_RESUME = "the upload was interrupted, and the server has too little free space to resume it";

export const UNREADABLE = "the browser cannot read it";

// Return true if the same request may succeed after a pause().
export const isTransient = ({ unreachable, exit }) => unreachable || TRANSIENT_EXITS.includes(exit);

export const pause = () => new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });

async function sha256(data) {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", data));
  return [...digest].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

// Give a large item the checksum that the daemon verifies. Return false if the file cannot be read,
// or the signal has been aborted.
export async function addChecksum(item, signal) {
  const { file } = item;
  let checksum = "0".repeat(64);
  if (item.checksum || file.size <= PART_BYTES || !crypto.subtle) return true;
  try {
    for (let at = 0; at < file.size; at += PART_BYTES) {
      signal.throwIfAborted();
      const part = await sha256(await file.slice(at, at + PART_BYTES).arrayBuffer());
      checksum = await sha256(new TextEncoder().encode(checksum + part));
    }
  } catch {
    return false;
  }
  item.checksum = checksum;
  return true;
}

const put = ({ file, checksum, offset }, { url, headers = {}, signal, onProgress }) => new Promise((resolve) => {
  const rest = file.slice(offset);
  const request = new XMLHttpRequest(); // fetch() reports no progress
  const abort = () => request.abort();
  let timer;
  request.open("PUT", url);
  for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
  if (checksum) request.setRequestHeader("Peerfs-Checksum", checksum);
  if (offset) request.setRequestHeader("Peerfs-Offset", offset);
  request.upload.onloadstart = request.upload.onprogress = ({ loaded }) => {
    clearTimeout(timer);
    // After the last byte, the server may need minutes to store a large file.
    timer = setTimeout(abort, loaded < rest.size ? STALL_MS : 10 * STALL_MS);
    if (!signal.aborted) onProgress(offset + loaded);
  };
  request.onloadend = () => {
    const { status } = request, state = { 200: "identical", 201: "uploaded" }[status];
    clearTimeout(timer);
    signal.removeEventListener("abort", abort);
    if (state) resolve({ state, storedAs: unhex(request.getResponseHeader("Peerfs-Name") ?? "") || undefined });
    else if (status) resolve(refusal(status, request.getResponseHeader("Content-Type"), request.responseText));
    else resolve({ error: "the upload was interrupted, or the file cannot be read", unreachable: true });
  };
  signal.addEventListener("abort", abort);
  request.send(rest);
});

// Make one attempt, after the server's check has returned found. onProgress() gets the bytes that have
// been sent. Return {state, storedAs}, or a failure as call() does.
export async function send(item, found, options) {
  if (found.offset > item.offset) item.breaks = 0;
  item.offset = found.offset ?? 0;
  const result = await put(item, options);
  if (!result.unreachable) return result;
  return { error: found.cannot_resume ? CANNOT_RESUME : result.error, unreachable: ++item.breaks < BREAKS_MAX };
}
