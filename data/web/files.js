// SPDX-License-Identifier: MIT
// The file browser. It asks for one page of a directory at a time.

import { openDetails } from "./details.js";
import { el } from "./dom.js";
import { time } from "./format.js";
import { childOf, hex, pathOf, stepsTo } from "./paths.js";
import { copiesOf, residencyButtons, sizeOf, whereOf } from "./residency.js";
import { link } from "./route.js";
import { query } from "./store.js";
import {
  badge, button, empty, failure, fixes, forScreenReaders, icon, loading, muted, name, table,
} from "./widgets.js";

const COLUMNS = [
  ["Name", "title"], ["Size", "number"], ["Modified", "wide"], ["On this device"], ["Copies"],
  [forScreenReaders("Actions"), "actions"],
];

const previousPages = new Map(); // by the link of a page
let last; // the page that stays while another one of the same directory is loading

const linkTo = (route, changes) => link("files", { folder: route.folder, dir: route.dir, ...changes });

function breadcrumbs(folder, route, dir) {
  const relative = { text: dir.text.slice(folder.mount.length), hex: route.dir ?? "" };
  const steps = [{ text: folder.name, hex: "" }, ...stepsTo(relative)];
  return el("nav", { class: "crumbs", "aria-label": "Path" }, steps.map((step, i) => [
    i > 0 && muted("/"),
    el("a", { href: linkTo(route, { dir: step.hex }), "aria-current": i === steps.length - 1 && "page" },
      name(step.text)),
  ]));
}

function toolbar(folder, route, dir) {
  const search = ({ target }) => location.replace(linkTo(route, { prefix: target.value }));
  const label = "Name starts with";
  return el("div", { class: "card-head toolbar" },
    breadcrumbs(folder, route, dir),
    el("div", { class: "buttons" },
      el("input", {
        type: "search", placeholder: label, "aria-label": label, value: route.prefix,
        "data-key": dir.hex, oninput: search,
      }),
      button("Removed files", () => openDetails(dir))));
}

function row(entry, route, dir) {
  const path = childOf(dir, entry);
  const details = () => openDetails(path, entry);
  const title = entry.type === "dir"
    ? el("a", { href: linkTo(route, { dir: childOf({ hex: route.dir ?? "" }, entry).hex }) }, name(entry.name))
    : name(entry.name);
  return {
    key: entry.name_hex,
    cells: [
      el("div", { class: "entry" }, icon(entry.type),
        el("span", {}, title, entry.conflict_copy && badge("conflict", "warning"))),
      sizeOf(entry),
      muted(time(entry.modified_ms)),
      whereOf(entry),
      copiesOf(entry),
      el("div", { class: "buttons end" },
        residencyButtons(entry, path, "small wide"),
        button("Details", details, { class: "small", "aria-label": `Details of ${entry.name}` })),
    ],
  };
}

function pager(route, { entries, more }) {
  const page = (after) => linkTo(route, { prefix: route.prefix, after });
  const next = more && page(entries.at(-1).name_hex);
  const previous = route.after && previousPages.get(page(route.after));
  const step = (label, href) => el("a", { class: "button small", href: href || false }, label);
  if (next) previousPages.set(next, page(route.after));
  return Boolean(next || route.after) && el("nav", { class: "pager buttons end", "aria-label": "Pages" },
    step("First", route.after && page()), step("Previous", previous), step("Next", next));
}

function listing(route, dir, answer) {
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  if (!answer.entries.length && !route.after) {
    return empty("dir", route.prefix ? "No name starts with that" : "This directory is empty");
  }
  return [
    pager(route, answer),
    table("files", COLUMNS, answer.entries.map((entry) => row(entry, route, dir))),
    pager(route, answer),
  ];
}

export function notMounted(folder) {
  const advice = folder.problems.find((problem) => problem.id === "not_mounted");
  return el("div", { class: "card" }, advice
    ? empty("dir", "This folder is not mounted", fixes(advice.fixes))
    : empty("helper", "A helper cannot read the files that it stores"));
}

export function filesView({ folder, route }) {
  if (!folder.mount) return notMounted(folder);
  const path = folder.mount_hex + (route.dir ?? "");
  const answer = query("list",
    { path_hex: path, after_hex: route.after, prefix_hex: hex(route.prefix ?? "") });
  if (answer || last?.path !== path) last = { path, route, answer };
  const dir = last.answer?.path ? pathOf(last.answer, "path") : { text: folder.mount, hex: path };
  return el("section", { class: "card flush" },
    toolbar(folder, route, dir), listing(last.route, dir, last.answer));
}
