// SPDX-License-Identifier: MIT
// Where the contents of a file or directory are, and the buttons that change that.

import { act } from "./actions.js";
import { runBatch } from "./batch.js";
import { el } from "./dom.js";
import { age, bytes, count, number } from "./format.js";
import { baseName, isMounted, stepsTo } from "./paths.js";
import { link } from "./route.js";
import { query, UNTIL_ACTION } from "./store.js";
import { badge, button, muted, name } from "./widgets.js";

const hasContents = ({ type }) => type === "file" || type === "dir";

const state = (kind, text) => el("span", { class: `state ${kind}` }, text);

export function sizeOf(entry) {
  if (!hasContents(entry)) return muted(entry.type);
  if (entry.type === "file") return bytes(entry.size);
  return entry.whole ? bytes(entry.size) : entry.size > 0 && `over ${bytes(entry.size)}`;
}

function localPart({ whole, files, local, size, has_local: hasLocal }) {
  if (!whole) return muted(`${number(files)}+ files`);
  if (!files) return muted(hasLocal ? "No shared files" : "No files");
  if (local >= size) return state("here", "Here");
  if (local === 0) return state("elsewhere", "Elsewhere");
  return state("partly", `${Math.max(1, Math.floor((100 * local) / size))} % here`);
}

export const claimOf = ({ claim }) =>
  claim && badge(["claimed by ", name(claim.name), `, ${age(claim.since_ms)}`], "accent claim");

export function whereOf(entry) {
  if (!hasContents(entry) || !entry.pin) return undefined;
  return [
    localPart(entry),
    entry.pin !== "auto" && badge("pinned", "accent"),
  ];
}

// Count the known copies. Only keepers report theirs, so there may be more.
function sharedCopiesOf(entry) {
  const { whole, files, copies, local, size, unkept } = entry;
  if (!hasContents(entry) || !whole || !files || !unkept) return undefined;
  const isHere = local >= size;
  if (copies) {
    const kept = copies + (isHere && entry.kept_here), all = copies + isHere;
    return [count(all, "copy", "copies"), kept < all && muted(` (${kept} permanent)`)];
  }
  if (unkept.no_holder.files) return badge("no known copy", "error");
  if (unkept.this_device_only.files) {
    return badge(unkept.this_device_only.files < files ? `${number(unkept.this_device_only.files)} of ${number(files)} only here` : "only here", "warning");
  }
  if (unkept.unconfirmed?.files || unkept.renewing?.files) return badge("not confirmed lately", "warning");
  if (unkept.kept_here.files === files) return muted("kept here only");
  return unkept.also_elsewhere.files === files
    ? ["2+ copies", muted(" (none permanent)")]
    : muted("no permanent copy");
}

export function copiesOf(entry) {
  const copies = sharedCopiesOf(entry);
  if (!entry.has_local) return copies;
  return copies ? [copies, el("span", { class: "muted wraps" }, ", except files that stay on this computer")] : badge("has files that stay here", "warning");
}

// Return true unless "peerfs evict" would refuse every file.
function canFree({ whole, files, local, pin, kept_here: isKept, unkept = {} }) {
  if (pin !== "auto" || isKept) return false;
  if (!whole) return true; // the sums are not known
  if (local === 0) return false;
  return Object.values(unkept).reduce((sum, part) => sum + part.files, 0) < files;
}

export function residencyButtons(entry, path) {
  if (!hasContents(entry) || !isMounted(path)) return undefined;
  const title = baseName(path.text);
  const action = (verb, operation) =>
    button(verb, () => act([`${verb}: `, name(title)], operation, { path: path.hex }), { "aria-label": `${verb}: ${title}` });
  return [
    entry.pin === "keep" && action("Stop Keeping Here", "unpin"),
    entry.pin === "auto" && action("Always Keep Here", "pin"),
    canFree(entry) && action("Free Space", "evict"),
  ];
}

// Make those buttons for a selection. Each item has an entry and a path.
export function selectionResidency(items) {
  const batch = (verb, operation, applies) => {
    const chosen = items.filter(({ entry, path }) => hasContents(entry) && isMounted(path) && applies(entry));
    return chosen.length > 0 && button(verb, () => runBatch(chosen, { verb: `${verb}:`, operation, parametersOf: ({ path }) => ({ path: path.hex }) }));
  };
  return [
    batch("Always Keep Here", "pin", ({ pin }) => pin === "auto"),
    batch("Stop Keeping Here", "unpin", ({ pin }) => pin === "keep"),
    batch("Free Space", "evict", canFree),
  ];
}

const entryAt = (path) => query("list_entry", { path_hex: path.hex }, { once: UNTIL_ACTION })?.entries?.[0];

// Return the nearest pinned directory above a path, or undefined while that is not known.
function pinnedParent(path) {
  const { root } = path.folder;
  const steps = stepsTo({ text: path.text.slice(root.text.length), hex: path.hex.slice(root.hex.length) });
  const parents = [{ text: path.folder.name, hex: "" }, ...steps].slice(0, -1).reverse();
  return parents.map(({ text, hex }) => ({ text, hex: root.hex + hex })).find((parent) => entryAt(parent)?.pin === "keep");
}

function inheritedPinRemark(path) {
  const parent = pinnedParent(path);
  return parent && el("p", { class: "muted" }, "It is always kept here, because the directory ", name(parent.text), " is. ",
    button(["Stop keeping ", name(parent.text), " here"],
      () => act(["Stop Keeping Here: ", name(parent.text)], "unpin", { path: parent.hex }), { class: "link" }));
}

// Say why an entry has no such buttons.
export function residencyRemark(entry, path) {
  if (!isMounted(path)) return undefined;
  if (!entry.kept_here) return entry.pin === "inherited" && inheritedPinRemark(path);
  return el("p", { class: "muted" }, "This computer keeps a full copy. To free space, store the folder on demand in its ",
    el("a", { href: link("settings", { folder: path.folder.name }) }, "settings"), ".");
}

// Make the buttons, or the remark, for the directory that is open.
export function directoryResidency(dir) {
  const entry = isMounted(dir) && entryAt(dir);
  return entry && [residencyButtons(entry, dir), !entry.kept_here && residencyRemark(entry, dir)];
}
