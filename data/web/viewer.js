// SPDX-License-Identifier: MIT
// The full-screen viewer, which steps through the files of a list.
//
// The route names the open file ("open") and its page ("at"). The list below keeps its own page and
// scroll position, and the viewer takes one entry in the history, so Back returns to the same place.

import { openDetails } from "./details.js";
import { showOverlay } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, time } from "./format.js";
import { baseName, childOf, isPhotoOrVideo, kindOf } from "./paths.js";
import { contents, downloadButtons, linkTo } from "./preview.js";
import { closeOverlay, routeOverlay } from "./route.js";
import { shareButton } from "./share.js";
import { deleteButton, wasRenamed } from "./tidy.js";
import { button, failure, iconButton, loading, muted, name } from "./widgets.js";

export const PAGE = 100; // as in the daemon
const SWIPE_PIXELS = 50;

const overlay = document.getElementById("overlay");
let shown = {};
let swipe;

export const openViewer = (entry, at) => routeOverlay({ open: entry.name_hex, at });

const stepTo = (entry) => entry && openViewer(entry, entry.at);

// Find the open file and its neighbours. Those of a photo are photos and videos.
function locate({ open, at }, pageAt) {
  const skip = Math.max(0, Math.floor(at) || 0);
  let isIncomplete = false;
  function filesAt(start) {
    const { entries, isPartial } = pageAt(start) ?? {};
    isIncomplete ||= !entries || isPartial;
    return (entries ?? []).filter(({ type }) => type === "file").map((entry) => ({ ...entry, at: start }));
  }
  const files = [skip > 0 ? filesAt(Math.max(0, skip - PAGE)) : [], filesAt(skip),
    pageAt(skip)?.more ? filesAt(skip + PAGE) : []].flat();
  const i = files.findIndex((entry) => entry.name_hex === open);
  if (i < 0) return { files, isIncomplete };
  const fits = (entry) => entry.name_hex !== open && (isPhotoOrVideo(entry) || !isPhotoOrVideo(files[i]));
  return { files, current: files[i], previous: files.slice(0, i).findLast(fits), next: files.slice(i).find(fits) };
}

function view(dir, { current, previous, next }) {
  const fileOf = (entry) => linkTo(childOf(dir, entry), { stamp: entry.stamp });
  const path = childOf(dir, current), file = fileOf(current);
  const slide = (entry, place) =>
    el("div", { class: `slide ${place}`, "data-key": entry.name_hex, inert: entry !== current },
      contents(fileOf(entry), baseName(entry.name)));
  const preloaded = (entry, place) => file?.isLoaded && entry && kindOf(entry) === "image" && slide(entry, place);
  return [
    el("div", { class: "viewer-head" }, iconButton("close", "Close", closeOverlay),
      el("div", {}, el("h2", {}, name(baseName(path.text))),
        muted(`${time(current.modified_ms)} · ${bytes(current.size)}`))),
    el("div", { class: "stage" }, preloaded(previous, "before"), slide(current, "current"), preloaded(next, "after")),
    el("div", { class: "viewer-foot" },
      iconButton("previous", "Previous", () => stepTo(previous), { "aria-disabled": String(!previous) }),
      el("div", { class: "buttons" }, downloadButtons(file), shareButton(path, current.type),
        deleteButton([{ path, entry: current }]), button("Details", () => openDetails(path, current))),
      iconButton("next", "Next", () => stepTo(next), { "aria-disabled": String(!next) })),
  ];
}

// Choose the file to show when the open one has left the list: itself under a new name, or else a
// neighbour. A file that the user has renamed to a distant page has no successor.
function successorOf(dir, { current, files, previous, next }, filesNow) {
  const isNew = (entry) => !files.some((earlier) => earlier.name_hex === entry.name_hex);
  const same = filesNow.find((entry) => entry.inode === current.inode && isNew(entry));
  return same ?? (wasRenamed(childOf(dir, current)) ? undefined : next ?? previous);
}

// Show the file that the route names, if any. pageAt(skip) returns a page of the list.
export function drawViewer(route, dir, pageAt) {
  const before = shown;
  shown = route.open ? locate(route, pageAt) : {};
  if (!route.open) return;
  if (shown.current) {
    showOverlay(view(dir, shown));
    return;
  }
  const wasRemoved = before.current && !shown.isIncomplete;
  const successor = wasRemoved && successorOf(dir, before, shown.files);
  if (wasRemoved) queueMicrotask(() => (successor ? stepTo(successor) : closeOverlay()));
  const error = shown.isIncomplete ? pageAt(0)?.error : "this file is no longer here";
  showOverlay([el("div", { class: "viewer-head" }, iconButton("close", "Close", closeOverlay)),
    error && !wasRemoved ? failure(error) : loading()]);
}

document.addEventListener("keydown", ({ key, altKey, metaKey, target }) => {
  if (document.querySelector("dialog[open]") !== overlay) return;
  if (altKey || metaKey || target instanceof HTMLMediaElement) return;
  stepTo({ ArrowLeft: shown.previous, ArrowRight: shown.next }[key]);
});

// One finger drags the picture sideways, unless the user has zoomed in.
function onTouch({ type, touches, target, changedTouches: [{ clientX: x, clientY: y }] }) {
  if (type === "touchstart") {
    swipe = touches.length === 1 && visualViewport.scale < 1.01 && target.closest(".stage") && { x, y };
  }
  const distance = swipe && Math.abs(x - swipe.x) > Math.abs(y - swipe.y) ? x - swipe.x : 0;
  overlay.classList.toggle("dragged", type === "touchmove");
  overlay.style.setProperty("--drag", `${type === "touchmove" ? distance : 0}px`);
  if (type === "touchend" && Math.abs(distance) > SWIPE_PIXELS) stepTo(distance > 0 ? shown.previous : shown.next);
}

for (const phase of ["start", "move", "end", "cancel"]) {
  overlay.addEventListener(`touch${phase}`, onTouch, { passive: true });
}
