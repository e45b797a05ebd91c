// SPDX-License-Identifier: MIT
// The map of devices: a tree from this device, in which a relayed member follows its relay.

import { contactOf, isReachable } from "./computers.js";
import { el } from "./dom.js";
import { age, count } from "./format.js";
import { icon, muted, name } from "./widgets.js";

const ABSENT_MAX = 6;

const isRelayed = (member) => member.route === "relayed";

function connectionOf(member) {
  if (member.self) return "This computer";
  if (isRelayed(member)) {
    return [member.connected ? "Connected through " : "Reachable through ", name(member.through)];
  }
  if (!member.connected) return "Not connected";
  return member.lan ? "Direct, local network" : "Direct";
}

function lastSeenOf(member) {
  if (member.self || member.connected) return "now";
  return contactOf(member) ? age(contactOf(member)) : "never";
}

function remarkOn(member) {
  if (member.is_unknown && !member.self) return "Unknown";
  return isReachable(member) ? connectionOf(member) : `Offline, last seen: ${lastSeenOf(member)}`;
}

function stateOf(member) {
  if (member.self) return "self";
  if (isRelayed(member)) return "relayed";
  return member.connected ? "direct" : "absent";
}

const box = (kind, title, remark) =>
  el("div", { class: "node" }, icon(kind), el("div", {}, el("strong", {}, title), muted(remark)));

function branch(member, children = []) {
  return el("li", { class: stateOf(member), "data-key": member.device },
    box(member.role === "helper" ? "helper" : "device", name(member.name), remarkOn(member)),
    children.length > 0 && el("ul", {}, children));
}

export function deviceMap(self, others) {
  const direct = others.filter((member) => stateOf(member) === "direct");
  const relayed = others.filter(isRelayed);
  const absent = others.filter((member) => !isReachable(member));
  const relayOf = (member) => direct.find((relay) => relay.name === member.through);
  const behind = (relay) => relayed.filter((member) => relayOf(member) === relay);
  const leaves = (members) => members.map((member) => branch(member));
  const more = absent.length - ABSENT_MAX;

  return el("ul", { class: "map", "aria-label": "Connections" }, branch(self, [
    ...direct.map((relay) => branch(relay, leaves(behind(relay)))),
    ...leaves([...behind(undefined), ...absent.slice(0, ABSENT_MAX)]),
    ...(more > 0
      ? [el("li", { class: "absent" }, box("device", count(more, "more computer"), "Not connected"))]
      : []),
  ]));
}
