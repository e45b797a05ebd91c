// SPDX-License-Identifier: MIT
// The dialog about one file or directory: its actions, who has it, and its versions.

import { confirmAct } from "./actions.js";
import { call } from "./api.js";
import { runBatch } from "./batch.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, count, number, time } from "./format.js";
import { guestButton, guestRemarks, restoreWarning } from "./guests.js";
import { omissionRemark } from "./local.js";
import { baseName, childOf, isMounted } from "./paths.js";
import { removedPersonal, removedPersonalRow } from "./personal.js";
import { openPreview } from "./preview.js";
import { claimOf, copiesOf, residencyButtons, residencyRemark, sizeOf, whereOf } from "./residency.js";
import { shareButton, zipButton } from "./share.js";
import { query } from "./store.js";
import { deleteButton, moveButton, renameButton } from "./tidy.js";
import { author, badge, button, failure, forScreenReaders, loading, muted, name, table } from "./widgets.js";

const ROWS_MAX = 200;
const ACTIONS = [forScreenReaders("Actions"), "actions"];
export const REMOVED_COLUMNS = [["Name", "title"], ["When"], ["By"], ACTIONS];
const HOLDERS = {
  keeper: "keeps it",
  "keeper to be": "will keep it",
  author: "wrote it",
  helper: "may have it",
};

function holders(path) {
  const list = query("why", { path_hex: path.hex })?.holders ?? [];
  return el("ul", { class: "holders" }, list.map((holder) =>
    el("li", {}, el("strong", {}, name(holder.name)), ` ${HOLDERS[holder.as] ?? holder.as}`,
      !holder.connected && muted(" (not connected)"))));
}

function summary(entry, path) {
  const files = entry.type === "dir" && entry.whole && muted(count(entry.files, "file"));
  return [
    el("p", { class: "tags" },
      [sizeOf(entry), files, whereOf(entry), copiesOf(entry), claimOf(entry)]
        .map((tag) => tag && el("span", {}, tag))),
    entry.type === "file" && isMounted(path) && holders(path),
    el("div", { class: "buttons" }, entry.type === "dir" && zipButton(path), shareButton(path, entry.type),
      entry.type === "dir" && guestButton(path),
      residencyButtons(entry, path), renameButton(path), moveButton([{ path }]), deleteButton([{ path, entry }])),
    entry.has_local && omissionRemark(path, "The size, the count of copies and the zip leave"),
    residencyRemark(entry, path),
    guestRemarks(path),
  ];
}

const offersRestore = (path, { restorable }) => path.folder.edits && restorable;

function versionRow(version, path) {
  const when = time(version.time_ms, true);
  const restore = () => confirmAct({
    label: ["Restore ", name(baseName(path.text))],
    effect: (version.unfinished ? "This version is unfinished: its program was still writing. " : "") +
      `The version of ${when} becomes the current one on every computer. ` +
      `The version that it replaces stays in the history.${restoreWarning(path)}`,
    verb: "Restore",
  }, "put_back", { path_hex: path.hex, inode: version.inode, version: version.version });
  const action = offersRestore(path, version)
    ? button("Restore", restore, { class: "small", "aria-label": `Restore the version of ${when}` })
    : badge(version.state, version.state === "current" ? "good" : "");
  const open = () => openPreview(path, version,
    () => [button("Versions", () => openDetails(path)), muted(`Saved ${when}`)]);
  const title = button(when, open, { class: "link", "aria-label": `Open the version of ${when}` });
  const size = bytes(version.size) + (version.unfinished ? ", unfinished" : "");
  return { key: version.version, cells: [title, author(version.device, version.stored_for), size, action] };
}

export function removedRow(entry, dir) {
  if (entry.personal) return removedPersonalRow(entry, dir);
  const path = childOf(dir, entry);
  async function restore() {
    // If the name is in use again, the user has to choose among its versions.
    if ((await call("list_entry", { path_hex: path.hex })).entries) return openDetails(path);
    return confirmAct({
      label: ["Restore ", name(entry.name)],
      effect: `It comes back on every computer, as it was when it was removed.${restoreWarning(path)}`,
      verb: "Restore",
    }, "put_back", { path_hex: path.hex });
  }
  return {
    key: entry.name_hex,
    cells: [
      button(name(entry.name), () => openDetails(path), { class: "link" }),
      time(entry.until_ms), author(entry.by, entry.by_stored_for),
      offersRestore(path, entry)
        ? button("Restore", restore, { class: "small", "aria-label": `Restore ${entry.name}` })
        : badge(entry.trashed ? "in the trash" : entry.state),
    ],
  };
}

// Restore the entries that the question lists, and no others.
function restoreButton(label, dir, entries, introduction) {
  const items = entries.map((entry) => ({ path: childOf(dir, entry) }));
  const step = { verb: "Restore", operation: "put_back", parametersOf: ({ path }) => ({ path_hex: path.hex }) };
  return items.length > 0 && button(label, () => openDialog([label, " in ", name(baseName(dir.text)), "?"], () => [
    el("p", {}, introduction, restoreWarning(dir),
      ` This brings back ${count(items.length, "removed item")} on every computer, and replaces nothing:`),
    el("pre", { class: "output", tabindex: 0 }, entries.map((entry) => entry.name).join("\n")),
    el("div", { class: "buttons end" },
      button("Cancel", closeDialog), button("Restore", () => runBatch(items, step), { class: "primary" })),
  ]));
}

function restoreButtons(dir, { ended, removed_below: below = [], more }) {
  const removed = [...ended, ...below].filter((entry) => entry.state === "removed" && entry.restorable);
  const unrestored = removed.filter((entry) => entry.unrestored);
  const rest = more ? "There are more than this, so do it again afterwards." : "";
  return el("div", { class: "buttons" },
    restoreButton("Finish the restore", dir, unrestored, rest),
    removed.length > unrestored.length && restoreButton("Restore all removed files", dir, removed, rest));
}

function section(title, kind, columns, items, row) {
  return [
    el("h3", {}, title),
    items.length ? table(kind, columns, items.slice(0, ROWS_MAX).map(row)) : el("p", {}, muted("None")),
    items.length > ROWS_MAX &&
      el("p", {}, muted(`For the ${number(items.length - ROWS_MAX)} older ones, run peerfs versions.`)),
  ];
}

function history(path) {
  const answer = query("versions", { path_hex: path.hex, below: true });
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  if (answer.type !== "dir") {
    return section("Versions", "versions", [["Saved", "title"], ["By"], ["Size", "number"], ACTIONS],
      answer.versions ?? [], (version) => versionRow(version, path));
  }
  return [
    section("Removed or moved away", "removed", REMOVED_COLUMNS,
      [...answer.ended, ...removedPersonal(path)].filter(({ state }) => state !== "replaced").sort((a, b) => b.until_ms - a.until_ms),
      (entry) => removedRow(entry, path)),
    path.folder.edits && !answer.state && restoreButtons(path, answer),
  ];
}

// Open the dialog. entry is from a listing; without it, only the history is shown.
export function openDetails(path, entry) {
  openDialog(name(baseName(path.text)), () => [entry && summary(entry, path), history(path)]);
}
