// SPDX-License-Identifier: MIT
// The graph of transfer rates, from the byte counters of each connection.

import { el, svg } from "./dom.js";
import { rate } from "./format.js";

const WINDOW_MS = 60000;
const SCALE_MIN = 16384; // bytes per second, so that an idle connection looks idle
const WIDTH = 600;
const HEIGHT = 100;

const samples = new Map(); // by the name of a folder
let previous;

function growth(peer, counter) {
  const before = previous.peers.find((p) => p.folder === peer.folder && p.device === peer.device);
  const [now, then] = [peer[counter] ?? 0, before?.[counter] ?? 0];
  return now >= then ? now - then : now; // a new connection starts at zero
}

// Add a sample for each folder, if the overview is newer than the last one.
export function recordRates(overview) {
  const ms = overview.sampled_ms;
  if (previous && ms <= previous.sampled_ms) return;
  for (const { name } of previous ? overview.folders : []) {
    const peers = overview.peers.filter((peer) => peer.folder === name);
    const perSecond = (counter) =>
      (1000 * peers.reduce((sum, peer) => sum + growth(peer, counter), 0)) /
      (ms - previous.sampled_ms);
    const recent = (samples.get(name) ?? []).filter((sample) => sample.ms >= ms - WINDOW_MS);
    samples.set(name,
      [...recent, { ms, down: perSecond("received_bytes"), up: perSecond("sent_bytes") }]);
  }
  previous = overview;
}

function curve(list, direction, scale) {
  if (!list.length) return undefined;
  const x = ({ ms }) => (WIDTH * (1 - (list.at(-1).ms - ms) / WINDOW_MS)).toFixed(1);
  const y = (sample) => (HEIGHT * (1 - sample[direction] / scale)).toFixed(1);
  const line = `M${list.map((sample) => `${x(sample)} ${y(sample)}`).join("L")}`;
  return svg("g", { class: direction },
    svg("path", { class: "area", d: `${line}V${HEIGHT}H${x(list[0])}z` }),
    svg("path", { class: "curve", d: line }));
}

export function ratesPanel(folder) {
  const list = samples.get(folder.name) ?? [];
  const { down = 0, up = 0 } = list.at(-1) ?? {};
  const peak = Math.max(SCALE_MIN, ...list.flatMap((sample) => [sample.down, sample.up]));
  const scale = 2 ** Math.ceil(Math.log2(peak));
  const graph = {
    class: "graph",
    viewBox: `0 -2 ${WIDTH} ${HEIGHT + 4}`,
    preserveAspectRatio: "none",
    role: "img",
    "aria-label": "Transfer rates in the last minute",
  };
  return el("section", { class: "rates" },
    el("div", { class: "panel-head" },
      el("h3", {}, "Transfers"),
      el("span", { class: "now" },
        el("span", { class: "down" }, `↓ ${rate(down)} in`),
        el("span", { class: "up" }, `↑ ${rate(up)} out`))),
    svg("svg", graph,
      svg("path", { class: "grid", d: [0, HEIGHT / 2, HEIGHT].map((y) => `M0 ${y}H${WIDTH}`).join("") }),
      curve(list, "up", scale), curve(list, "down", scale)),
    el("div", { class: "axis muted" },
      el("span", {}, "Last minute"), el("span", {}, `Scale: ${rate(scale)}`)));
}
