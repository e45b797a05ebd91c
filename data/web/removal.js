// SPDX-License-Identifier: MIT
// Remove a computer from all folders, or from one.

import { withoutCommands } from "./advice.js";
import { administered, computersOf } from "./computers.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { hex } from "./paths.js";
import { jobView, startJob, stateOf } from "./questions.js";
import { button, name } from "./widgets.js";

// Group the output of a removal, which has a heading and indented remarks for each folder. Return
// undefined if it has any other line.
function remarksByFolder(output) {
  const sections = [];
  for (const { text } of output.filter((line) => line.text)) {
    const [, computer, folder] = text.match(/^(\S.*) \(\w+\) is no longer a member of (\S+)$/) ?? [];
    if (folder) sections.push({ computer, folder, remarks: [] });
    else if (text.startsWith("  ") && sections.length) sections.at(-1).remarks.push(text.trim());
    else return undefined;
  }
  return sections.length ? sections : undefined;
}

// Show each remark once, with the folders that it holds for.
function resultView(sections) {
  const foldersOf = (list) => name(list.map(({ folder }) => folder).join(", "));
  const remarkView = (remark) => {
    const concerned = sections.filter(({ remarks }) => remarks.includes(remark));
    const isEqualCount = concerned.length > 1 && /\d files?\b/.test(remark); // it must not read as a total
    const scope = isEqualCount ? ["In each of ", foldersOf(concerned)] : concerned.length < sections.length && foldersOf(concerned);
    return el("li", {}, scope && [scope, ": "], withoutCommands(remark));
  };
  return [
    el("p", { class: "summary" }, name(sections[0].computer), " is no longer a member of ", foldersOf(sections), "."),
    el("ul", { class: "remarks" }, [...new Set(sections.flatMap(({ remarks }) => remarks))].map(remarkView)),
    el("div", { class: "buttons end" }, button("Done", closeDialog, { class: "primary", "data-focus": true, "data-key": "done" })),
  ];
}

// Without a folder, the command acts on all.
function remove(title, operation, device, folder = "") {
  const started = startJob(title, operation, { device: hex(device), folder: hex(folder) });
  openDialog(title, () => {
    const { exit, output } = stateOf(started);
    const sections = exit === 0 && remarksByFolder(output);
    return sections ? resultView(sections) : jobView(started);
  });
}

// The command names the folders, and asks.
export const revoke = ({ device }) => remove("Remove a lost or stolen computer", "revoke", device);

export const revokeInFolder = ({ device, folder }) => remove(`Stop sharing ${folder}`, "revoke", device, folder);

export function retire(overview, device) {
  const computer = computersOf(overview).find((one) => one.device === device);
  const folders = administered(overview).map((folder) => folder.name)
    .filter((folder) => computer.members.some((member) => member.folder === folder));
  openDialog(["Stop using ", name(computer.name), "?"], () => [
    el("p", {}, "It stops being a member of ", name(folders.join(", ")), ". ",
      "If it is connected, the files that only it has are fetched first. Otherwise, changes that it has not sent are given up."),
    el("p", { class: "muted" }, "If somebody else may have this computer, choose “Lost or stolen” instead."),
    el("div", { class: "buttons end" },
      button("Cancel", closeDialog),
      button("Remove it", () => remove(`Remove ${computer.name}`, "retire", device), { class: "primary danger" })),
  ]);
}
