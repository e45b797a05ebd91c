// SPDX-License-Identifier: MIT
// The tabs of a folder, and the common layout of its Space and Settings pages.

import { el } from "./dom.js";
import { link } from "./route.js";
import { labelled, muted, name } from "./widgets.js";

// Each row is a list and the two parts of its title. The local page has two more tabs, so on a narrow
// screen it hides the second part.
const LISTS = [["", "Browse"], ["changes", "Recent", " changes"], ["removed", "Removed", " files"], ["links", "Links"]];
const PAGES = [["space", "Space"], ["settings", "Settings"]]; // only on the local page

// Make the tabs. linkTo(list) returns the address of a list of files.
export function folderTabs({ overview, folder, route }, linkTo = (list) => link("files", { folder: folder.name, list })) {
  const tab = (href, isCurrent, title) => el("a", { href, "aria-current": isCurrent && "page" }, title);
  const lists = LISTS.filter(([list]) => folder.role !== "helper" && (list !== "links" || overview.links));
  return el("nav", { class: "tabs", "aria-label": "Lists" },
    lists.map(([list, first, second]) => tab(linkTo(list), route.view === "files" && list === (route.list ?? ""),
      [first, el("span", { class: !overview.files_only && "on-wide" }, second)])),
    !overview.files_only && PAGES.map(([view, title]) => tab(link(view, { folder: folder.name }), view === route.view, title)));
}

export const folderHead = (folder) => el("div", { class: "card-head toolbar folder-head" },
  el("div", { class: "crumbs" }, el("h2", {}, name(folder.name)), muted(name(folder.mount))),
  el("p", { class: "tags" }, labelled(folder.safety_label, "safety"), labelled(folder.state_label, "verdict")));

export const folderPage = (context, body) =>
  el("section", { class: "card flush browser" }, folderHead(context.folder), folderTabs(context), body);
