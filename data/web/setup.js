// SPDX-License-Identifier: MIT
// Create, join or recover a folder. The form has only the arguments; the command asks for the rest.

import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { hex } from "./paths.js";
import { absolute, directoryField } from "./picker.js";
import { jobView, startJob, stateOf } from "./questions.js";
import { redraw } from "./store.js";
import { button, field, form } from "./widgets.js";

function openSetup(verb, home, fields) {
  const title = `${verb} a folder`;
  let started;
  function submit({ folder = "", code, at = "", path }) {
    started = startJob(title, verb.toLowerCase(),
      { path: hex(absolute(path, home)), folder: hex(folder.trim()), code, at: hex(at.trim()) });
    redraw();
  }
  openDialog(title, () => [
    el("div", { "data-key": "form", hidden: Boolean(started && !stateOf(started).hasFailed) },
      form(verb, submit, fields(), directoryField("Directory on this device", "path", home))),
    started && jobView(started),
  ]);
}

export const openCreate = (home) => openSetup("Create", home,
  () => field("Name", { name: "folder", placeholder: "docs" }));

const openRecover = (home) => openSetup("Recover", home, () => [
  el("label", { class: "field" }, "The words of the recovery key",
    el("textarea", { name: "code", rows: 6, required: true, spellcheck: "false", autocomplete: "off", autocapitalize: "none" })),
  field("Address of a device that still has the folder", { name: "at" }),
]);

export const openJoin = (home) => openSetup("Join", home, () => [
  field("Code or invitation from the other device",
    { name: "code", placeholder: "7-apple-zebra", autocomplete: "off" }),
  field("Its address, if it is on another network", { name: "at", required: false }),
  el("p", {}, button("Use a recovery key instead", () => openRecover(home), { type: "button", class: "link" })),
]);
