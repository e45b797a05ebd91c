// SPDX-License-Identifier: MIT
// Create, join or recover a folder. The form has only the arguments; the command then shows its plan.

import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { hex } from "./paths.js";
import { absolute, directoryField } from "./picker.js";
import { formWithJob, startJob } from "./questions.js";
import { paperWordsField } from "./recovery.js";
import { redraw } from "./store.js";
import { button, field, form } from "./widgets.js";

function openSetup(verb, home, fields) {
  const title = `${verb} a folder`;
  let started;
  function submit({ folder, code, at = "", like = "", path }) {
    const directory = path.trim() && absolute(path, home);
    const name = folder?.trim() || directory.split("/").findLast(Boolean);
    started = startJob(title, verb.toLowerCase(),
      { path: hex(directory), folder: hex(name ?? ""), code, at: hex(at.trim()), like: hex(like) });
    redraw();
  }
  openDialog(title, () => formWithJob(form("Continue", submit, fields()), started));
}

// A folder with other members can be the model of a new one, unless it is a guest's.
const isModel = ({ role, members, guest_of: original }) => ["writer", "admin"].includes(role) && members > 1 && !original;

function teamField(folders) {
  const models = folders.filter(isModel);
  return models.length > 0 && el("label", { class: "field" }, "Who gets it",
    el("select", { name: "like" }, el("option", { value: "" }, "Only my computers"),
      models.map(({ name }) => el("option", { value: name }, `The same team as “${name}”`))));
}

export const openCreate = ({ home, folders }) => openSetup("Create", home, () => [
  directoryField("Directory to share. It may already have files.", "path", home),
  field("Name, if not that of the directory", { name: "folder", required: false }),
  teamField(folders),
]);

const openRecover = (home) => openSetup("Recover", home, () => [
  paperWordsField("All words on your recovery paper"),
  field("Name or address of a computer that still has the files", { name: "at" }),
  directoryField("Directory, if not the usual one", "path", home, { required: false, placeholder: "" }),
]);

export const openJoin = (home) => openSetup("Join", home, () => [
  field("Code or invitation from the other computer",
    { name: "code", placeholder: "7-apple-zebra", autocomplete: "off" }),
  field("Its address, if it is on another network", { name: "at", required: false }),
  directoryField("Directory, if not one in your home directory", "path", home, { required: false, placeholder: "" }),
  el("p", {}, button("Use a recovery paper instead", () => openRecover(home), { type: "button", class: "link" })),
]);
