// SPDX-License-Identifier: MIT
// Apply one operation to several entries. Each is a request of its own, which the server checks.

import { errorsOf, EXIT_PARTLY, hasFreedNothing, NO_ANSWER, showNotice, SMALL_FILES_STAY, unconfirmedLine } from "./actions.js";
import { withoutCommands } from "./advice.js";
import { call } from "./api.js";
import { closeDialog } from "./dialog.js";
import { count, number } from "./format.js";
import { baseName } from "./paths.js";
import { refresh } from "./store.js";
import { button, name } from "./widgets.js";

// An item has a path. It may have an error, which excludes it, and a function onDone().
export const labelOf = (verb, items) =>
  [verb, " ", items.length === 1 ? name(baseName(items[0].path.text)) : count(items.length, "item")];

export const errorOf = ({ path, error }) => [name(baseName(path.text)), ": ", withoutCommands(error)];

// A step is {verb, operation, parametersOf(item)}. The step undo is offered for the items that succeed.
export async function runBatch(items, { verb, operation, parametersOf }, undo) {
  const label = labelOf(verb, items), done = [], failed = [], unfinished = [], unknown = [];
  let obstacle, hasLeftOut, keeper, unconfirmed = 0, unavailable = 0, unfreed = 0;
  const stop = () => { obstacle = "not tried, because you stopped"; };
  closeDialog();
  for (const [i, item] of items.entries()) {
    if (items.length === 1) showNotice("note", [label, "…"]);
    else showNotice("note", [label, "…"], [`${number(i)} finished`], button("Stop", stop, { class: "small" }));
    const excuse = item.error ?? obstacle;
    const result = excuse ? { error: excuse } : await call(operation, parametersOf(item));
    if (result.unreachable) obstacle = "not tried, because the server did not answer";
    hasLeftOut ||= result.left_out;
    unconfirmed += result.unconfirmed ?? 0;
    unavailable += result.unavailable ?? 0;
    unfreed += hasFreedNothing(result);
    keeper ??= result.keeper;
    if (result.unreachable) unknown.push({ ...item, error: NO_ANSWER });
    else if (errorsOf(result)) (result.exit === EXIT_PARTLY ? unfinished : failed).push({ ...item, error: errorsOf(result).at(-1) ?? "failed" });
    else done.push(item);
  }
  for (const item of done) item.onDone?.();
  const lines = [...unknown, ...failed, ...unfinished].map(errorOf);
  if (hasLeftOut) lines.push("Entries that were removed earlier stay in “Removed files”.");
  if (unconfirmed) lines.push(unconfirmedLine({ unconfirmed, unavailable, keeper }));
  if (unfreed) lines.push(SMALL_FILES_STAY);
  const control = undo && done.length > 0 && button("Undo", () => runBatch(done, undo), { class: "small", "data-key": "undo" });
  if (unknown.length) showNotice("warning", [label, ": no answer"], lines, control);
  else if (unfreed === items.length) showNotice("warning", [label, ": nothing was freed"], lines);
  else if (!failed.length && (unconfirmed || unfinished.length)) showNotice("warning", [label, ": not finished"], lines, control);
  else if (!failed.length) showNotice("good", [label, ": done"], lines, control);
  else if (!done.length) showNotice("error", [label, ": failed"], lines);
  else showNotice("error", [label, `: ${number(done.length)} done, ${number(failed.length)} failed`], lines, control);
  refresh({ afterAction: true });
}
