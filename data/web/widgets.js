// SPDX-License-Identifier: MIT
// Small parts that several views share.

import { withoutCommands } from "./advice.js";
import { el, svg } from "./dom.js";
import { sentence } from "./format.js";

const ICONS = {
  dir: "M2 4.5h4l1.5 1.5H14v7H2z",
  file: "M4 2h5l3 3v9H4zM9 2v3h3",
  image: "M2 3h12v10H2zM2 11l3.5-3.5L9 11l2-2 3 3M10.5 6h.1",
  video: "M2 3h12v10H2zM6.5 5.8v4.4L10.2 8z",
  audio: "M6 12V3.5l7-1V11M6 12a1.7 1.7 0 1 0 0 .1M13 11a1.7 1.7 0 1 0 0 .1",
  pdf: "M4 2h5l3 3v9H4zM6.7 12V7h1.5a1.4 1.4 0 0 1 0 2.8H6.7",
  text: "M4 2h5l3 3v9H4zM6 7h4M6 9.2h4M6 11.4h2",
  sheet: "M2.5 3h11v10h-11zM2.5 6.3h11M2.5 9.6h11M6.5 3v10",
  archive: "M2 3h12v3H2zM3 6v7h10V6M6.5 8.5h3",
  grid: "M2.5 2.5h4v4h-4zM9.5 2.5h4v4h-4zM2.5 9.5h4v4h-4zM9.5 9.5h4v4h-4z",
  rows: "M2.5 4h11M2.5 8h11M2.5 12h11",
  more: "M8 3v.1M8 8v.1M8 13v.1",
  close: "M3.5 3.5l9 9M12.5 3.5l-9 9",
  previous: "M10.5 3l-5 5 5 5",
  next: "M5.5 3l5 5-5 5",
  symlink: "M3 13V9a3 3 0 0 1 3-3h7M10 3l3 3-3 3",
  device: "M3 3.5h10v7H3zM1.5 13h13",
  helper: "M2.5 3h11v4h-11zM2.5 9h11v4h-11zM5 5h.1M5 11h.1",
  good: "M8 1.5 13.5 3.5V8c0 3-2.5 5.5-5.5 6.5C5 13.5 2.5 11 2.5 8V3.5zM5.5 8l2 2 3-4",
  warning: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
  error: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M6 6l4 4M10 6l-4 4",
  note: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M8 7.5V11M8 5.2v.1",
};

export const icon = (kind) =>
  svg("svg", { class: `icon ${kind}`, viewBox: "0 0 16 16", "aria-hidden": "true" },
    svg("path", { d: ICONS[kind] ?? ICONS.file }));

// Isolate a name, so that a right-to-left one cannot reorder the text around it.
export const name = (text) => el("bdi", {}, text);

// person is the guest, or the gateway's user, for whom the device has made a change.
export function author(device, person) {
  if (person === undefined) return name(device);
  return [name(person || "somebody"), " through ", person === device ? "its gateway" : name(device)];
}

export const button = (label, onclick, attributes = {}) =>
  el("button", { type: "button", onclick, ...attributes }, label);

export const iconButton = (kind, label, onclick, attributes) =>
  button(icon(kind), onclick, { class: "round", "aria-label": label, title: label, ...attributes });

export const muted = (...children) => el("span", { class: "muted" }, children);

export const badge = (text, tone = "") => el("span", { class: `badge ${tone}` }, text);

// Show a label from the server, which has a text and a tone.
export const labelled = ({ tone, text }, kind) =>
  el("span", { class: `label ${kind} ${tone}` }, text && tone !== "note" && icon(tone), text);

export const forScreenReaders = (text) => el("span", { class: "unseen" }, text);

export const loading = () => el("p", { class: "loading muted" }, "Loading…");

export const empty = (kind, title, ...children) =>
  el("div", { class: "empty" }, icon(kind), el("h2", {}, title), children);

export const failure = (text) =>
  el("p", { class: "failure", role: "alert" }, icon("error"), el("span", {}, sentence(withoutCommands(text))));

// Fold a command's output away. It stays open while the page is drawn again.
export const folded = (...children) =>
  el("details", { class: "folded", "data-fixed": true }, el("summary", {}, "Details"), children);

// Show a command or an invitation with a button that copies it.
export function copyable(text) {
  const copy = async ({ target }) => {
    await navigator.clipboard.writeText(text);
    target.textContent = "Copied";
  };
  return el("span", { class: "copyable" },
    el("code", {}, text), button("Copy", copy, { class: "small", "aria-label": `Copy: ${text}` }));
}

// Show a problem as "peerfs status" has diagnosed it, followed by any controls. scope is an element
// that names its folders.
export const problem = ({ severity, text, detail, scope }, ...controls) =>
  el("li", { class: `problem ${severity}` },
    icon(severity),
    el("div", {},
      el("p", { class: "summary" }, forScreenReaders(`${severity}: `), withoutCommands(text), scope && [" ", scope]),
      detail && el("p", { class: "muted" }, withoutCommands(detail)),
      controls));

// Make a table. A column is [heading, class]; a row is {key, cells}.
export const table = (kind, columns, rows) =>
  el("table", { class: `list ${kind}` },
    el("thead", {}, el("tr", {},
      columns.map(([heading, style]) => el("th", { scope: "col", class: style }, heading)))),
    el("tbody", {}, rows.map(({ key, cells }) => el("tr", { "data-key": key },
      cells.map((cell, i) => el("td", { class: columns[i][1] }, cell))))));

// Make one row of a list of settings.
export const setting = (title, meaning, ...controls) => el("li", {},
  el("div", {}, el("strong", {}, title), el("p", { class: "muted" }, meaning)), el("div", { class: "buttons end" }, controls));

export const field = (label, attributes) => el("label", { class: "field" }, label,
  el("input", { required: true, autocapitalize: "none", spellcheck: "false", ...attributes }));

// Make a form, which keeps what the user has typed. submit() gets the values by their names.
export function form(verb, submit, ...children) {
  const onsubmit = (event) => {
    event.preventDefault();
    submit(Object.fromEntries(new FormData(event.target)));
  };
  return el("form", { "data-fixed": true, onsubmit }, children,
    el("div", { class: "buttons end" }, el("button", { class: "primary" }, verb)));
}
