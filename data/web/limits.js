// SPDX-License-Identifier: MIT
// The settings for the length of a folder's history, and for its rate limits.

import { clearNotice, errorsOf, showNotice } from "./actions.js";
import { call } from "./api.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, count, exactBytes } from "./format.js";
import { hex } from "./paths.js";
import { query, redraw, refresh } from "./store.js";
import { button, failure, field, form, loading, muted, setting } from "./widgets.js";

const DAYS_MAX = 36500;
const LIMITS = {
  up: "Uploads over the internet",
  down: "Downloads over the internet",
  lan_up: "Uploads in the local network",
  lan_down: "Downloads in the local network",
};

// Open a dialog about the answer to a query. view() gets what its command has printed, and a function
// that runs the operation which saves the setting.
function openSetting(title, folder, reading, view) {
  let errors;
  async function save(operation, parameters) {
    const result = await call(operation, { folder, ...parameters });
    errors = errorsOf(result);
    if (errors) return redraw();
    closeDialog();
    showNotice("good", [title, ": saved"], result.errors);
    return refresh({ afterAction: true });
  }
  clearNotice(); // An earlier "saved" would seem to be about this dialog.
  openDialog(title, () => {
    const answer = query(reading, { folder }, { once: true });
    if (!answer) return loading();
    return errorsOf(answer)?.map(failure) ?? [view(answer.printed, save), errors?.map(failure)];
  });
}

// "gc" also frees garbage, which does not depend on this setting.
const lossOf = ({ versions, erased }) => (versions || erased
  ? `Today, that erases ${count(versions, "earlier version")}${erased ? `, with ${bytes(erased)}` : ""}.`
  : "Today, that frees no space.");

function lossView(folder, days, confirm) {
  const preview = query("history_preview", { folder, length: hex(`${days}d`) }, { once: true });
  const which = days ? `that were replaced or removed more than ${count(days, "day")} ago` : "of every age";
  return [
    el("p", { class: "consequence" }, `This computer will erase earlier versions and removed files ${which}, for good. `,
      "They can then be restored only on a computer that has them and keeps a longer history."),
    preview ? errorsOf(preview)?.map(failure) ?? el("p", { class: "muted" }, lossOf(preview.printed.folders[0])) : loading(),
    el("div", { class: "buttons end" }, button("Cancel", closeDialog, { class: "primary", "data-focus": true }),
      button("Shorten the history", confirm, { class: "danger" })),
  ];
}

function openHistory({ name }) {
  const folder = hex(name);
  let shorter;
  openSetting(`History of ${name}`, folder, "history_get", ({ value }, save) => {
    const present = parseInt(value, 10);
    const setDays = (days) => save("history_set", { length: hex(`${days}d`) });
    function submit(typed) {
      const days = Number(typed.days);
      if (days >= present) return setDays(days);
      shorter = days;
      return redraw();
    }
    if (shorter !== undefined) return lossView(folder, shorter, () => setDays(shorter));
    return form("Save", submit,
      field("Days to keep earlier versions and removed files", { name: "days", type: "number", min: "0", max: DAYS_MAX, value: String(present) }),
      muted("This applies to this computer only. Every other computer has its own setting."));
  });
}

function openLimits({ name }) {
  openSetting(`Rate limits of ${name}`, hex(name), "limit_get", ({ folders: [limits] }, save) => {
    const submit = (typed) =>
      save("limit_set", Object.fromEntries(Object.keys(LIMITS).map((key) => [key, hex(typed[key].trim() || "any")])));
    const shown = (key) => Number(limits[key]) > 0 && `${exactBytes(Number(limits[key]))}/s`;
    return form("Save", submit,
      Object.entries(LIMITS).map(([key, label]) => field(label, { name: key, required: false, placeholder: "no limit", value: shown(key) })),
      muted("Write a rate such as 500 KB/s or 10 Mbit/s. The limits apply to this folder on this computer",
        limits.limit_hours && `, during the hours ${limits.limit_hours}`, "."));
  });
}

export const historySetting = (folder) => setting("History", "How long this computer keeps earlier versions and removed files.",
  button("Length of the history", () => openHistory(folder)));

export const limitSetting = (folder) => setting("Transfers", "How fast this computer may send and receive files.",
  button("Rate limits", () => openLimits(folder)));
