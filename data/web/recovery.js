// SPDX-License-Identifier: MIT
// Print the user's recovery paper, or replace it. Both run "peerfs recovery --print --paper".

import { administered } from "./computers.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { jobView, startJob, stateOf } from "./questions.js";
import { redraw } from "./store.js";
import { button, form, setting } from "./widgets.js";

const buttons = (...children) => el("div", { class: "buttons end" }, children);

export const paperWordsField = (label) => el("label", { class: "field" }, label,
  el("textarea", { name: "code", rows: 6, required: true, spellcheck: "false", autocomplete: "off", autocapitalize: "none" }));

// This computer may not know the paper that another one has printed.
const hasPaper = ({ paper, folders }) => Boolean(paper) || folders.some((folder) => folder.paper_need === "words");

function openFirst() {
  const title = "Print your recovery paper", started = startJob(title, "paper", {});
  openDialog(title, () => jobView(started), "wide");
}

// The command replaces a paper only with its words, or if it is told that they are lost.
function openReplacement() {
  const title = "Replace your recovery paper";
  let started, hasWords;
  function start(parameters) {
    started = startJob(title, "paper", parameters);
    redraw();
  }
  function askForWords() {
    hasWords = true;
    redraw();
  }
  const choice = () => [
    el("p", {}, "Its words cannot be shown again. A new paper takes its place, and the old words stop working."),
    el("p", { class: "muted" }, "Without the old words, you must then confirm the new paper on each of your other computers and servers."),
    buttons(button("The words are lost", () => start({ replace: true }), { class: "danger" }),
      button("I have the words", askForWords),
      button("Keep my paper", closeDialog, { class: "primary", "data-focus": true })),
  ];
  const words = () => el("div", { "data-key": "words", hidden: Boolean(started && !stateOf(started).hasFailed) },
    form("Print a new paper", start, paperWordsField("All words on your present recovery paper")));
  openDialog(title, () => [hasWords ? words() : !started && choice(), started && jobView(started)], "wide");
}

// The paper of a member who is no admin owns no folder, but opens her personal files.
const mayHavePersonalFiles = (folder) => folder.role !== "helper" && (folder.has_colleagues || folder.personal_at_risk);

export function paperSetting(overview) {
  const isAdmin = administered(overview).length > 0;
  if (!isAdmin && !overview.folders.some(mayHavePersonalFiles)) return undefined;
  const meaning = `Its words get ${isAdmin ? "all your folders" : "your personal .env files"} back if your computers are lost or stolen.`;
  if (!hasPaper(overview)) return setting("You have no recovery paper", meaning, button("Print my recovery paper", openFirst));
  return setting(`You have a recovery paper${overview.paper ? `: ${overview.paper.name}` : ""}`, meaning,
    button("Replace my recovery paper", openReplacement));
}
