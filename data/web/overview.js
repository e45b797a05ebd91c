// SPDX-License-Identifier: MIT
// The first screen: what needs attention, then one line for each folder and each computer.

import {
  administered, computerIcon, computerName, computersOf, copiesKeptBy, isReachableFromOutside, ownFolders, presenceOf,
} from "./computers.js";
import { el } from "./dom.js";
import { count } from "./format.js";
import { guestList } from "./guests.js";
import { noteList, problemList } from "./problems.js";
import { link } from "./route.js";
import { button, icon, labelled, muted, name, problem } from "./widgets.js";

const COMPUTERS_MAX = 8; // a team has the rest in its own view
const JOBS = {
  asking: ["warning", "waiting for your answer", "Continue"],
  running: ["note", "working…", "Show"],
  done: ["good", "finished", "Show"],
  failed: ["error", "did not finish", "Show"],
};

// Show a command whose dialog was closed, or is in another tab.
function pendingJob({ job, title, state }) {
  const [severity, text, label] = JOBS[state];
  const open = async () => (await import("./questions.js")).openJob(title, { job });
  return problem({ severity, text: `${title}: ${text}` },
    el("div", { class: "fixes" }, button(label, open, { class: "small", "data-key": job })));
}

const createButton = (overview, style) =>
  button("Create a folder", async () => (await import("./setup.js")).openCreate(overview), { class: style });

const joinButton = ({ home }, style) =>
  button("Join a folder", async () => (await import("./setup.js")).openJoin(home), { class: style });

export const addComputerButton = (overview, style) => administered(overview).length > 0 &&
  button("Add a computer", async () => (await import("./invite.js")).openInvite(overview), { class: style });

const start = (kind, title, text, control) =>
  el("div", { class: "card start" }, icon(kind), el("h3", {}, title), el("p", { class: "muted" }, text), control);

const welcome = (overview) => el("section", { class: "welcome" },
  el("h2", {}, "The same folders on all your computers"),
  el("p", { class: "muted" },
    "peerfs copies your files directly between your computers, with no account and no server. ",
    "It keeps earlier versions, and once two computers keep a folder, you can lose either one."),
  el("div", { class: "starts" },
    start("dir", "This is my first computer",
      "Choose a directory, such as Documents. Then add your other computers to it.", createButton(overview, "primary")),
    start("device", "I already use peerfs",
      "Choose “Add a computer” on the other computer. It shows a code, which you enter here.", joinButton(overview))),
  el("p", { class: "muted" }, "To use your recovery paper, choose “Join a folder”."));

// The link in the title covers the whole line.
const line = (key, kind, href, title, ...cells) => el("li", { class: "line", "data-key": key },
  kind, el("a", { class: "title", href }, title), cells.map((cell) => el("span", { class: "cell" }, cell)), href && icon("next"));

function folderLine(folder, isOpen) {
  const place = { folder: folder.name };
  const here = folder.here?.text || "Space";
  return line(folder.name, icon("dir"), isOpen && link(folder.role === "helper" ? "space" : "files", place),
    name(folder.name),
    labelled(folder.safety_label, "safety"),
    isOpen && el("a", { href: link("space", place), title: `Space and transfers of ${folder.name}` }, here),
    labelled(folder.state_label, "verdict"));
}

function computerLines(overview) {
  const all = computersOf(overview), more = all.length - COMPUTERS_MAX;
  return [
    all.slice(0, COMPUTERS_MAX).map((computer) =>
      line(computer.device, computerIcon(computer), link("devices", { device: computer.device }),
        computerName(computer, all), presenceOf(computer), copiesKeptBy(computer, overview),
        isReachableFromOutside(computer, overview) && muted("reachable from outside"))),
    more > 0 && line("more", icon("device"), link("devices"), count(more, "more computer"), "", "", ""),
  ];
}

const section = (kind, title, controls, lines, remark) => el("section", { class: `group ${kind}` },
  el("div", { class: "card-head" }, el("h2", {}, title), el("div", { class: "buttons" }, controls)),
  el("ul", { class: "card flush lines" }, lines),
  remark && el("p", { class: "muted remark" }, remark));

// Conflicts between the edits of other people are only noted.
export const ownConflictsOf = (folder) => (folder.conflicts ?? 0) - (folder.others_conflicts ?? 0);

// One view has the conflicts of all folders, so one message leads there.
function withConflictsMerged({ digest, folders }) {
  const [first, ...others] = digest.filter(({ id }) => id === "conflicts");
  if (!others.length) return digest;
  const total = folders.reduce((sum, folder) => sum + ownConflictsOf(folder), 0);
  const merged = { ...first, text: `${count(total, "conflict")} need to be resolved`, folders: [first, ...others].flatMap((one) => one.folders) };
  return digest.filter((message) => !others.includes(message)).map((message) => (message === first ? merged : message));
}

export function overviewView({ overview }) {
  const { folders, headline, jobs, outside, unopened = [] } = overview;
  const pending = el("ul", { class: "problems jobs" }, jobs.map(pendingJob));
  if (!folders.length && !unopened.length) return [pending, welcome(overview)];
  const messages = [...withConflictsMerged(overview), ...overview.device_problems.filter(({ quiet }) => !quiet)];
  const reach = messages.some(({ id }) => id === "out_of_reach") ? "" : outside?.text;
  const isAlone = computersOf(overview).length === 1;
  return [
    el("h2", { class: `headline ${headline.tone}` }, icon(headline.tone), headline.text),
    pending,
    problemList(overview, messages.filter((message) => !message.folded)),
    section("folders", "Folders",
      [folders.length > 0 && el("a", { class: "quiet", href: link("space") }, "Space and transfers"),
        createButton(overview, "small"), joinButton(overview, "small")],
      [unopened.map((folder) => folderLine(folder, false)), ownFolders(overview).map((folder) => folderLine(folder, true))]),
    guestList(overview),
    overview.peers.length > 0 &&
      section("computers", "Computers", addComputerButton(overview, isAlone ? "small primary" : "small"), computerLines(overview),
        isAlone ? "Add a second computer, so that your files survive the loss of this one." : reach || undefined),
    noteList(overview, messages.filter((message) => message.folded)),
  ];
}
