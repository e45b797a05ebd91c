// SPDX-License-Identifier: MIT
// Accept or undo a mass change, or changes that are held back.

import { act, confirmAct } from "./actions.js";
import { el } from "./dom.js";
import { hex } from "./paths.js";
import { link } from "./route.js";
import { button, muted, name, problem } from "./widgets.js";

const target = (folder, { device, fingerprints }, verb) =>
  ({ device: hex(device), folder: hex(folder.name), fingerprint: fingerprints[verb] });

const titleOf = (verb, folder, decision) => [`${verb} the changes of `, name(decision.name), " in ", name(folder.name)];

function keep(folder, decision) {
  const label = titleOf("Accept", folder, decision);
  const parameters = target(folder, decision, "accept");
  if (!decision.saved) return act(label, "accept", parameters);
  return confirmAct({ label, effect: decision.problem.detail, verb: "Accept", dangerous: true }, "accept", parameters);
}

function effectOfUndoing({ set_aside: aside = [] }, { device, saved, problem: { detail } }) {
  if (saved) return detail;
  return aside.some((held) => held.device === device && !held.decided)
    ? "Its changes are held back. All of them are set aside on every computer, including later work."
    : "The files come back as they were before its latest large change, on every computer.";
}

const undo = (folder, decision) => confirmAct({
  label: titleOf("Undo", folder, decision),
  effect: [el("strong", {}, decision.problem.text), el("br"), effectOfUndoing(folder, decision)],
  verb: "Undo",
  dangerous: true,
}, "reject", target(folder, decision, "reject"));

// Run the button of a message in the overview. verb is "accept" or "reject".
export function decideOn(folder, device, message, verb) {
  const own = folder.decisions.filter((one) => (device ? one.device === device : one.problem.text === message.text));
  const decision = own.find((one) => one.problem.id === message.id) ?? own[0];
  if (!decision) return location.assign(link("activity"));
  return verb === "accept" ? keep(folder, decision) : undo(folder, decision);
}

export function decisionView(folder, decision, scope) {
  const { device, problem: alert, fingerprints } = decision;
  const canDecide = alert.fixes.some((fix) => fix.buttons);
  return el("ul", { class: "problems decision", "data-key": `${folder.name} ${device} ${alert.id} ${fingerprints.reject}` },
    problem({ ...alert, severity: alert.recent ? "warning" : alert.severity, scope }, el("div", { class: "buttons" }, canDecide
      ? [button("Accept the changes", () => keep(folder, decision)), button("Undo", () => undo(folder, decision))]
      : muted("This computer's role does not allow a decision."))));
}
