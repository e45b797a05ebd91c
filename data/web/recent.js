// SPDX-License-Identifier: MIT
// The recent changes and the removed files of a whole folder.

import { openDetails, REMOVED_COLUMNS, removedRow } from "./details.js";
import { el } from "./dom.js";
import { count, time } from "./format.js";
import { isHidden, pathOf } from "./paths.js";
import { removedPersonal } from "./personal.js";
import { query } from "./store.js";
import { author, badge, button, empty, failure, loading, muted, name, table } from "./widgets.js";

export const DAYS = 7;
const DAY_MS = 86400000;
export const CHANGE_COLUMNS = [["Name", "title"], ["Change"], ["When"], ["By"]];

const incomplete = (advice) => el("p", { class: "muted centred" }, `The list is incomplete. ${advice}`);

const hasWords = (text, words = "") => words.toLowerCase().split(" ").every((word) => text.toLowerCase().includes(word));

const nothing = (words, otherwise) => empty("file", words ? "No name in this list contains that" : otherwise);

export function changeRow(change, root) {
  const isInside = change.to?.startsWith(`${root.text}/`); // Otherwise it went to another folder.
  const path = { ...root, ...pathOf(change, isInside ? "to" : "path") };
  const relative = (text) => name(text.slice(root.text.length + 1));
  return {
    key: `${path.hex} ${change.time_ms}`,
    cells: [
      [button(relative(path.text), () => openDetails(path), { class: "link" }),
        isInside && muted(" from ", relative(change.path)),
        change.to && !isInside && muted(" to ", name(change.to)),
        change.files && muted(` with ${count(change.files, "file")}`)],
      badge(change.change, change.change === "removed" ? "warning" : ""),
      muted(time(change.time_ms), change.arrived_ms && `, arrived ${time(change.arrived_ms)}`),
      [author(change.device, change.stored_for), change.person && [" ", badge(name(change.person))]],
    ],
  };
}

// Return the "changes" that are worth showing, an "error", or undefined while they load.
export function changesIn(root, showsHidden) {
  const since = (Math.floor(Date.now() / DAY_MS) - DAYS) * DAY_MS;
  const answer = query("changes", { path_hex: root.hex, since_ms: since });
  if (!answer || answer.error) return answer;
  const isShown = (text) => text && (showsHidden || !isHidden(text.slice(root.text.length)));
  return { ...answer, changes: answer.changes.filter(({ path, to, auxiliary }) => !auxiliary && (isShown(path) || isShown(to))) };
}

// paged(items, render) shows one page of a list. Only the paths with all the words are listed.
export function recentChanges(root, paged, showsHidden, words) {
  const answer = changesIn(root, showsHidden);
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  const changes = answer.changes.filter(({ path, to }) => [path, to].some((text) => text && hasWords(text.slice(root.text.length), words)));
  if (!changes.length && !answer.truncated) return nothing(words, `No changes in the last ${DAYS} days`);
  return [
    paged(changes, (page) => table("changes", CHANGE_COLUMNS, page.map((one) => changeRow(one, root)))),
    answer.truncated && incomplete("For one directory, run: peerfs changes DIR"),
  ];
}

export function removedFiles(root, paged, showsHidden, words) {
  const answer = query("versions", { path_hex: root.hex, below: true, hide_dots: !showsHidden });
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  const removed = [...answer.ended, ...answer.removed_below]
    .filter((entry) => (entry.state === "removed" || entry.trashed) && (showsHidden || !isHidden(entry.name)))
    .concat(removedPersonal(root))
    .filter((entry) => hasWords(entry.name, words))
    .sort((a, b) => b.until_ms - a.until_ms);
  if (!removed.length && !answer.more) return nothing(words, "No removed files in the history");
  return [
    paged(removed, (page) => table("removed", REMOVED_COLUMNS, page.map((one) => removedRow(one, root)))),
    answer.more && incomplete("The details of each directory list its own removed files."),
  ];
}
