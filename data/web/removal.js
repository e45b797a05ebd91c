// SPDX-License-Identifier: MIT
// Remove a computer from all folders, or from one.

import { withoutCommands } from "./advice.js";
import { administered, computersOf } from "./computers.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { hex } from "./paths.js";
import { jobView, outputView, startJob, stateOf } from "./questions.js";
import { button, name } from "./widgets.js";

// Split the output of a removal into a section for each folder, which has a heading and indented
// remarks, and the other lines.
function parseOutput(output) {
  const sections = [], others = [];
  let section;
  for (const line of output.filter(({ text }) => text)) {
    const [, computer, folder] = line.text.match(/^(\S.*) \(\w+\) is no longer a member of (\S+)$/) ?? [];
    if (folder) {
      section = { computer, folder, remarks: [] };
      sections.push(section);
    } else if (section && line.text.startsWith("  ")) {
      section.remarks.push(line.text.trim());
    } else {
      section = undefined;
      others.push(line);
    }
  }
  return { sections, others };
}

// Show each remark once, with the folders that it holds for. The other lines come first, because
// they say what is left to do.
function resultView({ sections, others }) {
  const foldersOf = (list) => name(list.map(({ folder }) => folder).join(", "));
  const remarkView = (remark) => {
    const concerned = sections.filter(({ remarks }) => remarks.includes(remark));
    const isEqualCount = concerned.length > 1 && /\d files?\b/.test(remark); // it must not read as a total
    const scope = isEqualCount ? ["In each of ", foldersOf(concerned)] : concerned.length < sections.length && foldersOf(concerned);
    return el("li", {}, scope && [scope, ": "], withoutCommands(remark));
  };
  return [
    el("p", { class: "summary" }, name(sections[0].computer), " is no longer a member of ", foldersOf(sections), "."),
    others.length > 0 && el("div", { class: "transcript" }, outputView(others)),
    el("ul", { class: "remarks" }, [...new Set(sections.flatMap(({ remarks }) => remarks))].map(remarkView)),
    el("div", { class: "buttons end" }, button("Done", closeDialog, { class: "primary", "data-focus": true, "data-key": "done" })),
  ];
}

// Without a folder, the command acts on all.
function remove(title, operation, device, folder = "") {
  const started = startJob(title, operation, { device: hex(device), folder: hex(folder) });
  openDialog(title, () => {
    const { exit, output } = stateOf(started);
    const result = exit === 0 && parseOutput(output);
    return result.sections?.length ? resultView(result) : jobView(started);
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
