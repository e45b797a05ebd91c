// SPDX-License-Identifier: MIT
// The history of personal files, from their sealed copies. A gateway has none of these operations.

import { confirmAct } from "./actions.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, time } from "./format.js";
import { baseName, childOf, hex, isMounted } from "./paths.js";
import { query } from "./store.js";
import { badge, button, failure, forScreenReaders, loading, muted, name, table } from "./widgets.js";

const COLUMNS = [["Saved", "title"], ["By"], ["Size", "number"], [forScreenReaders("Actions"), "actions"]];

// A time and a computer name one copy, and never a shared file that had the same path.
const fromOf = (version) => `id/${version.sealed_by}`;

function restoreButton(path, version, label) {
  const restore = () => confirmAct({
    label: ["Restore ", name(baseName(path.text))],
    effect: [`The file gets the contents of ${time(version.time_ms, true)}, on this computer only. It stays personal, and keeps its other versions.`,
      version.former && [" Restore it only if ", name(version.device), " was your computer."]],
    verb: "Restore",
  }, "restore_personal", { path: path.hex, time: hex(`@${(version.time_ms / 1000).toFixed(3)}`), from: hex(fromOf(version)) });
  return path.folder.edits && button("Restore", restore, { class: "small", "aria-label": label });
}

function openContents(path, version) {
  openDialog(name(baseName(path.text)), () => {
    const answer = query("personal_contents", { path_hex: path.hex, at_ms: version.time_ms, from: fromOf(version) }, { once: true });
    if (!answer) return loading();
    return [
      el("div", { class: "buttons" }, button("Versions", () => openVersions(path)), muted(`Saved ${time(version.time_ms, true)}`)),
      answer.error ? failure(answer.error) : el("pre", { class: "preview", tabindex: 0 }, answer.lines),
    ];
  }, "large");
}

function versionRow(path, version) {
  const when = time(version.time_ms, true);
  return {
    key: `${version.time_ms} ${version.sealed_by}`,
    cells: [
      button(when, () => openContents(path, version), { class: "link", "aria-label": `Open the version of ${when}` }),
      name(version.device), bytes(version.size),
      version.current ? badge("current", "good") : restoreButton(path, version, `Restore the version of ${when}`),
    ],
  };
}

// Show the versions of a personal file, if it has any.
export function personalVersions(path) {
  const answer = query("personal_versions", { path_hex: path.hex });
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  return answer.versions.length > 0 &&
    [el("h3", {}, "Versions"), table("versions", COLUMNS, answer.versions.map((version) => versionRow(path, version)))];
}

function openVersions(path) {
  openDialog(name(baseName(path.text)), () => personalVersions(path));
}

// Return the removed personal files below a directory, in the form of its removed shared entries.
export function removedPersonal(dir) {
  const answer = isMounted(dir) ? query("personal_removed", { path_hex: dir.hex }) : {};
  return (answer?.files ?? []).map((file) => ({ ...file, state: "removed", personal: true }));
}

export function removedPersonalRow(entry, dir) {
  const path = childOf(dir, entry);
  return {
    key: `personal ${entry.name_hex}`,
    cells: [
      [button(name(entry.name), () => openVersions(path), { class: "link" }), " ", badge("personal")],
      time(entry.until_ms), name(entry.by), restoreButton(path, entry, `Restore ${entry.name}`),
    ],
  };
}
