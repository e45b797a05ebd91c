// SPDX-License-Identifier: MIT
// The questions of set-up: the plan of create or join as a form, and the recovery page.
// The command owns the plan. Each change is an answer, and the command then sends the new plan.

import { el } from "./dom.js";
import { capital } from "./format.js";
import { hex } from "./paths.js";
import { absolute, directoryField } from "./picker.js";
import { query, redraw } from "./store.js";
import { button, field, form, muted } from "./widgets.js";

const hint = (text) => text && el("p", { class: "muted" }, text);

function editor(line, change) {
  if (line.kind === "text") {
    return form("Use this name", ({ name }) => change(line, name.trim()), field("New name", { name: "name", value: line.text }));
  }
  const { home } = query("overview", { first_paint: true }, { once: true }) ?? {};
  return home && form("Use this directory", ({ place }) => change(line, absolute(place, home)),
    directoryField("Another directory", "place", home, { value: line.text }));
}

function control(line, view, change) {
  const hasFocus = view.changed === `${line.name} ${line.number}`;
  if (line.kind === "fixed") return el("p", {}, line.text);
  if (line.kind === "switch") {
    // As on a terminal, the first words after the label always say what will happen.
    return [
      !line.on && el("p", { "data-key": "off" }, line.off_text),
      el("label", { class: line.on ? "choice" : "choice muted" },
        el("input", { type: "checkbox", name: line.name, checked: line.on, "data-focus": hasFocus, onchange: () => change(line) }),
        el("span", {}, !line.on && "Tick to change this to: ", line.text)),
    ];
  }
  const isEdited = view.edited === line.number;
  const toggle = () => {
    view.edited = isEdited ? undefined : line.number;
    redraw();
  };
  return [
    el("p", { class: "value" }, el("span", {}, line.text),
      button(isEdited ? "Do not change" : "Change…", toggle, { class: "small", "data-focus": hasFocus })),
    isEdited && editor(line, change),
  ];
}

// Ask about a switch that only the user can turn on, and that the user has not touched.
function consentView(line, decide, cancel, inert) {
  const choice = (label, isYes, isDefault) => button(label, ({ detail }) => detail > 1 || decide(line, isYes),
    { class: isDefault && "primary", "data-focus": isDefault });
  return el("div", { class: "question", "data-key": `${inert} ${line.question}`, inert },
    el("p", { class: "summary" }, line.question),
    el("div", { class: "buttons end" }, cancel, choice("No", false, line.proposes_no), choice("Yes", true, false)));
}

// Show a plan. view keeps the state of the form between drawings.
export function planView(question, view, answer, cancel) {
  const decided = view.decided ??= new Set(), inert = view.waiting === question;
  const undecided = question.lines.find((line) => line.question && !line.on && !decided.has(line.question));
  function change(line, value) {
    decided.add(line.question);
    Object.assign(view, { waiting: question, edited: undefined, changed: `${line.name} ${line.number}` });
    answer(hex(value === undefined ? `${line.number}` : `${line.number} ${value}`));
    redraw();
  }
  function decide(line, isYes) {
    decided.add(line.question);
    if (isYes) change(line);
    view.changed = undefined; // the plan returns with the focus on its button
    redraw();
  }
  function confirm({ detail }) {
    if (detail > 1) return; // the end of a double click
    view.asks = Boolean(undecided);
    if (view.asks) redraw();
    else answer(hex("yes"));
  }
  view.asks &&= Boolean(undecided);
  if (view.asks) return consentView(undecided, decide, cancel, inert);
  const rows = question.lines.map((line) => el("div", { class: line.starts_group ? "row group" : "row" },
    el("dt", {}, line.label), el("dd", {}, control(line, view, change), hint(line.note))));
  return el("div", { class: "question plan", "data-key": `plan ${question.number}`, inert },
    el("p", { class: "summary" }, question.text),
    el("dl", {}, rows),
    el("div", { class: "buttons end" }, cancel,
      view.edited === undefined && button(question.verb, confirm, { class: "primary", "data-focus": true })));
}

// Show a recovery page. Its keys count only after the user has typed some of the words.
// After a wrong answer, complaint is the command's output.
export const sheetView = (question, answer, complaint) => [
  el("pre", { class: "output sheet", translate: "no" }, question.sheet.join("\n")),
  el("div", { class: "question", "data-key": `sheet ${question.number}` },
    el("div", { class: "buttons" },
      button("Print", () => window.print(), { "data-focus": !complaint }), muted("Print it or write it down. It is shown only now.")),
    complaint,
    form("Confirm", ({ words }) => answer(hex(words)),
      field(capital(question.text), { name: "words", autocomplete: "off", "data-focus": Boolean(complaint) })),
    el("div", { class: "buttons" }, button("Make no keys", () => answer(hex("-")), { class: "link" }))),
];
