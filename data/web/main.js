// SPDX-License-Identifier: MIT
// Navigation, and drawing the current view.

import { clearNotice } from "./actions.js";
import { logOut, needsLogin, takeToken } from "./api.js";
import { closeDialog, drawDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { number } from "./format.js";
import { loginView } from "./login.js";
import { overviewView } from "./overview.js";
import { recordRates } from "./rates.js";
import { currentRoute, link, restoreScroll } from "./route.js";
import { outage, query, redraw, refresh, startDrawing } from "./store.js";
import { badge, button, failure, icon, loading, name } from "./widgets.js";

const EXIT_NO_DAEMON = 5;
const POLL_MS = 1000;
const FILES_ONLY_POLL_MS = 10000;
const HEARTBEAT_MS = 60000;
// The other views are loaded when they are first shown, so that the overview appears sooner.
const VIEWS = new Map([
  ["overview", { title: "Overview", render: overviewView }],
  ["devices", { title: "Devices", load: async () => (await import("./devices.js")).devicesView }],
  ["files", { title: "Files", load: async () => (await import("./files.js")).filesView }],
  ["conflicts", { title: "Conflicts", load: async () => (await import("./conflicts.js")).conflictsView }],
]);

const header = document.getElementById("header");
const main = document.getElementById("main");

// The first answer examines no files, so it comes at once even for a very large folder.
function latestOverview() {
  const first = query("overview", { first_paint: true }, { once: true });
  return first && (query("overview", {}, { everyMs: first.files_only ? FILES_ONLY_POLL_MS : POLL_MS }) ?? first);
}

const undecided = (folder) => (folder.conflicts ?? 0) + folder.decisions.length;

function navigation(overview, route) {
  if (location.protocol === "https:") {
    return el("div", { class: "top bare" }, el("span", { class: "brand" }, "peerfs"),
      overview?.files_only && button("Log out", logOut, { class: "small" }));
  }
  const waiting = (overview?.folders ?? []).reduce((sum, folder) => sum + undecided(folder), 0);
  const tab = ([view, { title }]) =>
    el("a", { href: link(view, { folder: route.folder }), "aria-current": view === route.view && "page" },
      title, view === "conflicts" && waiting > 0 && badge(number(waiting), "warning"));
  return el("div", { class: "top" },
    el("span", { class: "brand" }, "peerfs"),
    el("nav", { "aria-label": "Views" }, [...VIEWS].map(tab)),
    overview?.name && el("span", { class: "this-device muted" }, icon("device"), name(overview.name)));
}

function folderChoice(folders, route) {
  const choice = (folder) => el("a", {
    class: "button small",
    href: link(route.view, { folder: folder.name }),
    "aria-current": folder.name === route.folder && "true",
  }, folder.name, route.view === "conflicts" && undecided(folder) > 0 &&
    badge(number(undecided(folder)), "warning"));
  return folders.length > 1 &&
    el("nav", { class: "buttons", "aria-label": "Folders" }, folders.map(choice));
}

function renderView(view, context) {
  if (view.render) return view.render(context);
  view.loaded ??= view.load().then((render) => {
    view.render = render;
    redraw();
  });
  return loading();
}

function stoppedView({ error }) {
  const start = async () => (await import("./questions.js")).runJob("Start peerfs", "start_daemon", {});
  return [failure(error.replace(/ Run: .*/, "")),
    el("div", { class: "buttons" }, button("Start peerfs", start, { class: "primary" }))];
}

function body(overview, route) {
  if (!overview) return loading();
  if (needsLogin(overview)) return loginView();
  if (overview.exit === EXIT_NO_DAEMON && location.protocol !== "https:") return stoppedView(overview);
  if (overview.error) return failure(overview.error);
  if (!overview.files_only) recordRates(overview);
  const { folders } = overview;
  if (route.view === "overview" || !folders.length) return overviewView({ overview });
  const folder = folders.find((one) => one.name === route.folder) ??
    (route.view === "conflicts" ? folders.find(undecided) : undefined) ?? folders[0];
  const context = { overview, folder, route: { ...route, folder: folder.name } };
  return [folderChoice(folders, context.route), renderView(VIEWS.get(route.view), context)];
}

function draw() {
  const route = currentRoute();
  if (!VIEWS.has(route.view)) route.view = "overview";
  const overview = latestOverview();
  if (overview?.files_only || needsLogin(overview)) route.view = "files";
  const { title } = VIEWS.get(route.view);
  const focused = document.activeElement;

  document.title = `${title} – peerfs`;
  patch(header, navigation(overview, route));
  patch(main, el("h1", { class: "unseen" }, title),
    el("div", { class: "view", "data-key": route.view }, body(overview, route)));
  drawDialog();
  patch(document.getElementById("outage"), outage() && failure(`this page may be out of date: ${outage()}`));
  restoreScroll();
  if (focused && !focused.isConnected && document.activeElement === document.body) {
    (document.querySelector("dialog[open] button") ?? main).focus({ preventScroll: true });
  }
}

window.addEventListener("hashchange", () => {
  takeToken().then((isNew) => isNew && refresh());
  closeDialog();
  clearNotice();
  redraw();
});
// A hidden page makes no queries, but still counts as open for --idle.
setInterval(() => document.hidden && fetch("icon.svg").catch(() => {}), HEARTBEAT_MS);
await takeToken();
startDrawing(draw);
