// SPDX-License-Identifier: MIT
// Navigation, and drawing the current view.

import { clearNotice } from "./actions.js";
import { adviseFor } from "./advice.js";
import { call, logOut, needsLogin, takeToken } from "./api.js";
import { ownFolders } from "./computers.js";
import { closeDialog, drawDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { number } from "./format.js";
import { loginView } from "./login.js";
import { overviewView, ownConflictsOf } from "./overview.js";
import { recordRates } from "./rates.js";
import { currentRoute, link, restoreScroll } from "./route.js";
import { hasExpired, outage, query, redraw, refresh, startDrawing } from "./store.js";
import { badge, button, failure, icon, loading, name } from "./widgets.js";

const EXIT_NO_DAEMON = 5;
const POLL_MS = 700; // so that a save shows within a second
const VERDICT_MS = 5000;
const SURVEY_TIMEOUT_MS = 120000;
const FILES_ONLY_POLL_MS = 10000;
const HEARTBEAT_MS = 60000;
const tabIcon = document.querySelector("link[rel=icon]");
// The other views are loaded when they are first shown, so that the overview appears sooner.
// A view has a tab, unless it is "under" another. "waiting" counts what a folder has for the user
// there. A view "ofFolder" shows one folder.
const VIEWS = new Map([
  ["overview", { title: "Overview", render: overviewView }],
  ["files", { title: "Files", ofFolder: true, load: async () => (await import("./files.js")).filesView }],
  ["space", { title: "Space", under: "files", ofFolder: true, load: async () => (await import("./space.js")).spaceView }],
  ["settings", { title: "Settings", under: "files", ofFolder: true, load: async () => (await import("./settings.js")).settingsView }],
  ["devices", {
    title: "Computers",
    label: "Computers and the recovery paper",
    load: async () => (await import("./devices.js")).devicesView,
  }],
  ["activity", {
    title: "Activity",
    waiting: (folder) => folder.decisions.length,
    load: async () => (await import("./activity.js")).activityView,
  }],
  ["conflicts", {
    title: "Conflicts",
    waiting: ownConflictsOf,
    load: async () => (await import("./conflicts.js")).conflictsView,
  }],
  ["help", { title: "Help", under: "help", load: async () => (await import("./help.js")).helpView }],
]);

const header = document.getElementById("header");
const main = document.getElementById("main");

let surveys = 0, isSurveying = false, surveyedFor;

async function survey(overview) {
  if (isSurveying || overview === surveyedFor) return;
  isSurveying = true;
  surveyedFor = overview;
  const { error } = await call("overview", {}, SURVEY_TIMEOUT_MS);
  isSurveying = false;
  if (error) return;
  surveys++;
  redraw();
}

// The answers that the page shows examine no files, so a verdict never waits for a large folder.
// The files are examined by a request of its own.
function latestOverview() {
  const overview = query("overview", { first_paint: true }, location.protocol === "https:"
    ? { everyMs: FILES_ONLY_POLL_MS } : { everyMs: POLL_MS, lastsMs: VERDICT_MS, stamp: surveys });
  if (overview?.needs_survey) survey(overview);
  return overview;
}

// Remove what only a fresh answer can say.
function withoutVerdicts(overview) {
  const unknown = (folder) => ({ ...folder, safety_label: { tone: "note", text: "Unknown" }, state_label: { tone: "note", text: "" } });
  return !overview?.headline ? overview : {
    ...overview,
    headline: { tone: "note", text: "The state of your folders is unknown." },
    folders: overview.folders.map(unknown),
    peers: overview.peers.map((peer) => ({ ...peer, is_unknown: true })),
  };
}

function tab(folders, route, [view, { title, label, ofFolder, waiting }]) {
  const total = waiting ? folders.reduce((sum, folder) => sum + waiting(folder), 0) : 0;
  const isCurrent = view === (VIEWS.get(route.view).under ?? route.view);
  return el("a", { href: link(view, { folder: ofFolder && route.folder }), "aria-label": label, "aria-current": isCurrent && "page" },
    title, total > 0 && badge(number(total), "warning"));
}

function navigation(overview, route) {
  if (location.protocol === "https:") {
    return el("div", { class: "top bare" }, el("span", { class: "brand" }, "peerfs"),
      overview?.files_only && button("Log out", logOut, { class: "small" }));
  }
  const folders = overview?.folders ?? [];
  const tabs = [...VIEWS].filter(([view, { under }]) => !under && (folders.length > 0 || view === "overview"));
  return el("div", { class: "top" },
    el("span", { class: "brand" }, "peerfs"),
    el("nav", { "aria-label": "Views" }, tabs.map((one) => tab(ownFolders({ folders }), route, one))),
    el("span", { class: "this-device muted" }, overview?.name && [icon("device"), name(overview.name)],
      el("a", { class: "help", href: link("help"), "aria-current": route.view === "help" && "page" }, "Help")));
}

function folderChoice(folders, route) {
  const choice = (folder) => el("a", {
    class: "button small",
    href: link(route.view, { folder: folder.name, list: route.list }),
    "aria-current": folder.name === route.folder && "true",
  }, folder.name);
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
  if (route.view === "overview" || (!folders.length && route.view !== "help")) return overviewView({ overview });
  const view = VIEWS.get(route.view);
  if (!view.ofFolder || (route.view === "space" && !route.folder)) return renderView(view, { overview, route });
  const named = folders.find((one) => one.name === route.folder), folder = named ?? ownFolders(overview)[0];
  // After a folder is left, its buttons must not become those of another.
  if (route.folder && !named && !overview.files_only) return overviewView({ overview });
  const context = { overview, folder, route: { ...route, folder: folder.name } };
  return [folderChoice(ownFolders(overview), context.route), renderView(view, context)];
}

// This icon is needed when the server has stopped, so the page keeps a copy.
let offIcon = "peerfs-off.svg";
fetch(offIcon).then((reply) => reply.text()).then((svg) => {
  offIcon = `data:image/svg+xml,${encodeURIComponent(svg)}`;
});

// The tab's icon shows the verdict, or the plain logo if there is none. A hidden page asks too
// rarely to show the tick.
function drawTabIcon(overview, isOutdated) {
  const isOff = (isOutdated && !document.hidden) || overview?.unreachable || overview?.exit === EXIT_NO_DAEMON;
  const state = overview?.ready?.state;
  const current = state && !(document.hidden && state === "ready") ? `peerfs-${state}.svg` : "icon.svg";
  const href = isOff ? offIcon : current;
  if (tabIcon.getAttribute("href") !== href) tabIcon.setAttribute("href", href);
}

function draw() {
  const route = currentRoute();
  if (!VIEWS.has(route.view)) route.view = "overview";
  const latest = latestOverview(), isOutdated = Boolean(outage()) || hasExpired();
  const overview = isOutdated ? withoutVerdicts(latest) : latest;
  if (overview?.files_only || needsLogin(overview)) route.view = "files";
  const { title } = VIEWS.get(route.view);
  const focused = document.activeElement;

  adviseFor(overview);
  document.title = `${title} – peerfs`;
  document.body.classList.toggle("outdated", isOutdated);
  drawTabIcon(overview, isOutdated);
  patch(header, navigation(overview, route));
  patch(main, el("h1", { class: "unseen" }, title),
    el("div", { class: `view view-${route.view}`, "data-key": route.view }, body(overview, route)));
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
// A hidden page asks only for its tab's icon. That also counts as open for --idle.
setInterval(async () => document.hidden && drawTabIcon(await call("overview", {})), HEARTBEAT_MS);
await takeToken();
startDrawing(draw);
