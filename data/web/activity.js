// SPDX-License-Identifier: MIT
// What has happened in all folders: changes that wait for a decision, then recent changes.

import { decisionView } from "./decisions.js";
import { el } from "./dom.js";
import { count, time } from "./format.js";
import { rootOf } from "./paths.js";
import { changeRow, changesIn, CHANGE_COLUMNS, DAYS } from "./recent.js";
import { link } from "./route.js";
import { author, badge, empty, failure, loading, muted, name, table } from "./widgets.js";

const ROWS_MAX = 200;
const BATCH_MIN = 4; // changes that become one row
const BATCH_MS = 600000;
const COLUMNS = [CHANGE_COLUMNS[0], ["Folder"], ...CHANGE_COLUMNS.slice(1)];

const belongTogether = (a, b) => a.root === b.root && a.device === b.device && a.stored_for === b.stored_for &&
  a.change === b.change && a.time_ms - b.time_ms < BATCH_MS;

// Split a list, newest first, into runs of similar changes.
function batchesOf(changes) {
  const batches = [];
  for (const change of changes) {
    const last = batches.at(-1);
    if (last && belongTogether(last.at(-1), change)) last.push(change);
    else batches.push([change]);
  }
  return batches.flatMap((batch) => (batch.length < BATCH_MIN ? batch.map((one) => [one]) : [batch]));
}

function batchRow(batch) {
  const [{ root, change, device, stored_for: person, time_ms: ms }] = batch;
  const href = link("files", { folder: root.folder.name, list: change === "removed" ? "removed" : "changes" });
  return {
    key: `${root.hex} ${change} ${ms}`,
    cells: [el("a", { href }, count(batch.length, "item")), badge(change, change === "removed" ? "warning" : ""),
      muted(time(ms)), author(device, person)],
  };
}

function row(batch) {
  const [{ root }] = batch;
  const { key, cells: [title, ...rest] } = batch.length > 1 ? batchRow(batch) : changeRow(batch[0], root);
  return { key, cells: [title, name(root.folder.name), ...rest] };
}

function changeList({ folders }) {
  const roots = folders.filter(({ role }) => role !== "helper").map((folder) => rootOf(folder, folder.allowed));
  const answers = roots.map((root) => changesIn(root, false));
  const changes = answers.flatMap((answer, i) => answer?.changes?.map((change) => ({ ...change, root: roots[i] })) ?? []);
  const batches = batchesOf(changes.sort((a, b) => b.time_ms - a.time_ms));
  const isComplete = answers.every(Boolean);
  return [
    answers.map((answer, i) => answer?.error && failure(`${roots[i].folder.name}: ${answer.error}`)),
    batches.length > 0 && table("changes", COLUMNS, batches.slice(0, ROWS_MAX).map(row)),
    !isComplete && loading(),
    isComplete && !batches.length && empty("file", `No changes in the last ${DAYS} days`),
    (batches.length > ROWS_MAX || answers.some((answer) => answer?.truncated)) &&
      el("p", { class: "muted centred" }, "The list is incomplete. Each folder has its own, under “Recent changes”."),
  ];
}

export const activityView = ({ overview }) => [
  el("h2", { class: "page-title" }, "Activity"),
  overview.folders.map((folder) => folder.decisions.map((decision) => decisionView(folder, decision,
    overview.folders.length > 1 && el("span", { class: "muted scope" }, `Folder: ${folder.name}`)))),
  el("section", { class: "card flush" }, changeList(overview)),
];
