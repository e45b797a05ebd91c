// SPDX-License-Identifier: MIT
// Show a file or one of its versions, and offer it for download.

import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes } from "./format.js";
import { canShow } from "./formats.js";
import { baseName } from "./paths.js";
import { downloadLink } from "./share.js";
import { query, redraw } from "./store.js";
import { button, failure, loading, muted, name } from "./widgets.js";

const TEXT_MAX = 256 << 10;
const RETRY_MS = 5000;
const INTERRUPTED = "the download was interrupted";
const TAGS = { image: "img", audio: "audio", video: "video" };

const noPreview = () => el("p", { class: "muted centred" }, "This browser cannot show the file.");

// Without a version, the link leads to the current one. A new stamp requests a new link.
export const linkTo = (path, { inode, version, stamp } = {}) =>
  query("file", { path_hex: path.hex, inode, version, stamp }, { once: true });

function decode(file, data) {
  const encoding = { "255,254": "utf-16le", "254,255": "utf-16be" }[data.slice(0, 2)] ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(data, { stream: true });
  } catch {
    file.isEncodingGuessed = true;
    return new TextDecoder("windows-1252").decode(data);
  }
}

// Fetch the start of a file, or all of it. Return its start, or note why that has failed.
async function fetchFile(file, isWhole) {
  try {
    const response = await fetch(file.url, { headers: isWhole ? {} : { Range: `bytes=0-${TEXT_MAX - 1}` } });
    if (response.ok) return decode(file, new Uint8Array(await (await response.blob()).slice(0, TEXT_MAX).arrayBuffer()));
    file.failure = await response.text();
  } catch {
    file.failure = INTERRUPTED;
  }
  return undefined;
}

async function fetchText(file) {
  file.text = await fetchFile(file, false);
  redraw();
}

// A browser reports a cut like a file that it cannot decode, so the file is fetched to find out. If
// that works, the element gets a second attempt.
async function onMediaError(file, { error, tagName }) {
  if (file.fetching) return;
  if (error?.code === MediaError.MEDIA_ERR_NETWORK) file.failure = INTERRUPTED;
  file.fetching = file.failure || fetchFile(file, tagName === "IMG");
  redraw();
  const start = await file.fetching;
  if (file.failure || file.wasRetried) file.text = start;
  else Object.assign(file, { fetching: undefined, wasRetried: true });
  redraw();
}

function retry(file) {
  clearTimeout(file.timer);
  Object.assign(file, { fetching: undefined, failure: undefined, text: undefined, wasRetried: false, timer: undefined });
  redraw();
}

const retryButton = (file) => el("p", { class: "centred" }, button("Try again", () => retry(file)));

function text(file) {
  file.fetching ??= fetchText(file);
  if (file.failure) return el("div", {}, failure(file.failure), retryButton(file));
  if (file.text === undefined) return loading();
  // eslint-disable-next-line no-control-regex -- these characters mark a binary file
  if (/[\0-\x06]/.test(file.text)) return el("div", {}, noPreview(), file.wasRetried && retryButton(file));
  return [
    file.isEncodingGuessed && el("p", {}, muted("This text is not UTF-8, so some characters may be wrong here. Download it to read it.")),
    el("pre", { class: "preview", tabindex: 0 }, file.text),
    file.size > TEXT_MAX && el("p", {}, muted(`This is the first ${bytes(TEXT_MAX)}.`)),
  ];
}

const tagOf = (file) => !file.fetching && TAGS[file.media_type?.split("/")[0]];

// Show the file that linkTo() has returned.
export function contents(file, title) {
  if (!file) return loading();
  if (file.error) return failure(file.error);
  const shared = { class: "preview", "data-fixed": true, "data-key": file.url, "data-src": file.url };
  const onerror = ({ target }) => onMediaError(file, target);
  const onload = () => {
    file.isLoaded = true;
    redraw();
  };
  const isSupported = tagOf(file) !== "img" || canShow(file.media_type);
  if (!isSupported) return isSupported === false ? noPreview() : loading();
  if (tagOf(file) === "img") return el("img", { ...shared, alt: title, onload, onerror });
  if (tagOf(file)) return el(tagOf(file), { ...shared, controls: true, playsinline: true, onerror });
  if (file.media_type !== "application/pdf") return text(file);
  return navigator.pdfViewerEnabled ? el("iframe", { ...shared, title }) : noPreview();
}

// Show a version if it is a picture. If the computers that have it are off, say so and keep trying.
export function picture(path, version) {
  const file = linkTo(path, version);
  if (!file?.media_type?.startsWith("image/")) return undefined;
  if (file.failure) file.timer ??= setTimeout(() => retry(file), RETRY_MS);
  return contents(file, baseName(path.text));
}

export const downloadButtons = (file) => file?.url && [
  el("a", { class: "button", href: file.url, download: true, onclick(event) {
    event.preventDefault();
    downloadLink(file.url);
  } }, "Download"),
  file.media_type === "application/pdf" && el("a", { class: "button", href: file.url, target: "_blank" }, "Open in a tab"),
];

// Open the dialog. extra() returns what to show beside the size.
export function openPreview(path, version, extra) {
  const title = baseName(path.text);
  openDialog(name(title), () => {
    const file = linkTo(path, version);
    return [
      file?.url && el("div", { class: "buttons" }, downloadButtons(file), extra?.(), muted(bytes(file.size))),
      contents(file, title),
    ];
  }, "large");
}
