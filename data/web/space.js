// SPDX-License-Identifier: MIT
// Where the space of a folder's store goes, and its transfers.

import { el, svg } from "./dom.js";
import { folderHead, folderPage } from "./folder.js";
import { bytes } from "./format.js";
import { fixButton } from "./problems.js";
import { ratesPanel } from "./rates.js";
import { link } from "./route.js";
import { copySetting } from "./settings.js";
import { muted, name, setting } from "./widgets.js";

const PARTS = {
  current: "Current files",
  history: "Earlier versions",
  cache: "Cache",
  garbage: "To be freed",
  metadata: "Index and log",
  recent_writes: "Just written",
  ignored: "Ignored files",
  reserve: "Reserve",
  unclassified: "Not measured yet",
};
const MEANINGS = {
  recent_writes: "“Just written” is new data that peerfs has yet to move into its store.",
  reserve: "The reserve lets peerfs free space even when the disk is full.",
};
const HOLDS = {
  undelivered: "until the files that replace them have arrived",
  last_deletions: "because an absent or removed computer deleted or replaced them in its last days",
};

function heldRemarks({ retained }) {
  return Object.entries(HOLDS)
    .filter(([key]) => retained?.[key] > 0)
    .map(([key, reason]) =>
      el("p", { class: "muted remark held" }, `${bytes(retained[key])} of earlier versions are held ${reason}.`));
}

function partsOf(space) {
  const labels = space.helper ? { ...PARTS, unclassified: "Encrypted contents" } : PARTS;
  return Object.entries(labels)
    .map(([key, label]) => ({ key, label, size: space[key] }))
    .filter((part) => part.size > 0);
}

function bar(parts) {
  const total = parts.reduce((sum, part) => sum + part.size, 0);
  let start = 0;
  return svg("svg", { class: "bar", "aria-hidden": "true" }, parts.map(({ key, size }) => {
    const x = start;
    start += (100 * size) / total;
    return svg("rect", { class: `part-${key}`, x: `${x}%`, width: `${start - x}%`, height: "100%" });
  }));
}

function spacePanel({ space, store_free: free }) {
  if (!space) return undefined;
  const parts = partsOf(space);
  return el("section", { class: "space" },
    el("div", { class: "panel-head" },
      el("h3", {}, "Space on this computer"),
      el("span", {}, bytes(space.total), muted(` used, ${bytes(free ?? 0)} free`))),
    bar(parts),
    el("ul", { class: "legend" }, parts.map(({ key, label, size }) =>
      el("li", {}, el("span", { class: `swatch part-${key}` }), label, muted(bytes(size))))),
    heldRemarks(space),
    el("p", { class: "muted remark" }, parts.flatMap(({ key }) => MEANINGS[key] ?? []).join(" ")));
}

function originalsSetting(overview, folder) {
  const { originals = [] } = folder;
  const total = originals.reduce((sum, one) => sum + one.bytes, 0);
  const remove = fixButton(overview, "REMOVE_ORIGINALS", folder.name);
  return originals.length > 0 && setting(`The originals take another ${bytes(total)}`,
    ["They are in ", name(originals.map(({ source }) => source).join(", ")), ".", !remove && " Keep them until the folder is safe."], remove);
}

function freeingSetting(folder) {
  if (!folder.mount) return undefined;
  if (folder.keeps) return folder.allowed.edits && copySetting(folder);
  return setting("This computer stores files on demand", "To free space now, choose “Free Space” in the details of a file or directory.",
    el("a", { class: "button", href: link("files", { folder: folder.name }) }, "Choose files"));
}

const panels = (overview, folder) => [
  el("div", { class: "panels" }, spacePanel(folder), ratesPanel(folder)),
  el("ul", { class: "settings freeing" }, originalsSetting(overview, folder), freeingSetting(folder)),
];

// Without a folder, show all of them.
export function spaceView(context) {
  if (context.folder) return folderPage(context, panels(context.overview, context.folder));
  return [
    el("h2", { class: "page-title" }, "Space and transfers"),
    context.overview.folders.map((folder) =>
      el("section", { class: "card flush", "data-key": folder.name }, folderHead(folder), panels(context.overview, folder))),
  ];
}
