// SPDX-License-Identifier: MIT
// Select entries of one directory, on any of its pages, and act on them together.

import { el, svg } from "./dom.js";
import { number } from "./format.js";
import { childOf } from "./paths.js";
import { selectionResidency } from "./residency.js";
import { currentRoute } from "./route.js";
import { download } from "./share.js";
import { redraw } from "./store.js";
import { deleteButton, moveButton } from "./tidy.js";
import { button, iconButton } from "./widgets.js";

let selection; // {dir, place, chosen: entries by name_hex, anchor: the last one clicked}

function currentPlace() {
  const { view, dir, list, search } = currentRoute();
  return JSON.stringify([view, dir, list, search]);
}

function replace(value) {
  selection = value;
  redraw();
}

export const isSelecting = (dir) => selection?.dir === dir.hex && selection.place === currentPlace();

export const selectButton = (dir) =>
  button("Select", () => replace({ dir: dir.hex, place: currentPlace(), chosen: new Map() }), { class: "small" });

function choose(entries, isChosen) {
  for (const entry of entries) {
    if (isChosen) selection.chosen.set(entry.name_hex, entry);
    else selection.chosen.delete(entry.name_hex);
  }
  redraw();
}

// Make the button that selects one of a page's entries. With Shift, it selects a range.
export function selector(entry, entries, label) {
  const isChosen = selection.chosen.has(entry.name_hex);
  function toggle({ shiftKey }) {
    const ends = [selection.anchor, entry.name_hex].map((key) => entries.findIndex((one) => one.name_hex === key));
    selection.anchor = entry.name_hex;
    choose(shiftKey && ends[0] >= 0 ? entries.slice(Math.min(...ends), Math.max(...ends) + 1) : [entry], !isChosen);
  }
  const mark = svg("svg", { class: "mark", viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: "M4 8l3 3 5-6" }));
  return button([label, mark], toggle, { class: "link opener", "aria-pressed": String(isChosen) });
}

function downloadAll(dir, items) {
  if (items.length > 1) return download("zip", { path_hex: dir.hex, names_hex: items.map(({ entry }) => entry.name_hex) });
  return download(items[0].entry.type === "dir" ? "zip" : "file", { path_hex: items[0].path.hex });
}

// Entries for which an action fails stay selected.
export function selectionBar(dir, entries) {
  const { chosen } = selection;
  const items = [...chosen].map(([key, earlier]) => ({
    entry: entries.find((entry) => entry.name_hex === key) ?? earlier,
    path: childOf(dir, earlier),
    onDone() {
      if (chosen.delete(key) && !chosen.size && selection?.chosen === chosen) replace(undefined);
    },
  }));
  const hasAll = entries.every((entry) => chosen.has(entry.name_hex));
  return el("div", { class: "selection" },
    iconButton("close", "Stop selecting", () => replace(undefined)),
    el("strong", { role: "status" }, `${number(chosen.size)} selected`),
    hasAll ? button("Select none", () => choose([...chosen.values()], false), { class: "link" })
      : button("Select page", () => choose(entries, true), { class: "link" }),
    el("div", { class: "buttons" },
      items.length ? [button("Download", () => downloadAll(dir, items)), moveButton(items), deleteButton(items), selectionResidency(items)]
        : el("span", { class: "muted" }, "Choose files and directories below.")),
    items.some(({ entry }) => entry.has_local) && el("p", { class: "muted omission" }, "A download leaves out the files that are only on this computer."));
}

window.addEventListener("hashchange", () => {
  if (selection?.place !== currentPlace()) selection = undefined;
});
