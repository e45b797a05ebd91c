// SPDX-License-Identifier: MIT
// The questions of set-up: the plan of create or join as a form, and the recovery page.
// The command owns the plan. Each change is an answer, and the command then sends the new plan.

import { el } from "./dom.js";
import { capital } from "./format.js";
import { paperView } from "./paper.js";
import { hex } from "./paths.js";
import { absolute, directoryField } from "./picker.js";
import { query, redraw } from "./store.js";
import { button, field, form, muted } from "./widgets.js";

const hint = (text) => text && el("p", { class: "muted" }, text);

function editor(line, change) {
  const current = { value: line.text, "data-focus": true };
  if (line.kind === "text") {
    return form("Use this name", ({ name }) => change(line, name.trim()), field("New name", { name: "name", ...current }));
  }
  const { home } = query("overview", { first_paint: true }, { once: true }) ?? {};
  return home && form("Use this directory", ({ place }) => change(line, absolute(place, home)),
    directoryField("Another directory", "place", home, current));
}

// A step that can be left out is a checkbox. A choice between two outcomes is two radio buttons.
function switchView(line, hasFocus, change) {
  const choice = (type, text, checked, isFocused) => el("label", { class: "choice" },
    el("input", { type, name: line.name, checked, "data-focus": isFocused, onchange: () => change(line) }), el("span", {}, text));
  if (line.checkbox) return [choice("checkbox", line.checkbox, line.on, hasFocus), !line.on && hint(line.off_note)];
  // Each folder of a list has radio buttons with the same name, and a form keeps them apart.
  return el("form", { role: "radiogroup", "aria-label": line.label, onsubmit: (event) => event.preventDefault() },
    choice("radio", capital(line.text), line.on, hasFocus && line.on),
    choice("radio", capital(line.off_text), !line.on, hasFocus && !line.on));
}

function control(line, view, change) {
  const hasFocus = view.edited === undefined && view.changed === `${line.name} ${line.number}`;
  if (line.kind === "fixed") return el("p", {}, line.text);
  if (line.kind === "switch") return switchView(line, hasFocus, change);
  const isEdited = view.edited === line.number;
  const toggle = () => {
    Object.assign(view, { edited: isEdited ? undefined : line.number, changed: `${line.name} ${line.number}` });
    redraw();
  };
  return [
    el("p", { class: "value" }, el("span", {}, line.text),
      button(isEdited ? "Do not change" : "Change…", toggle, { class: "small", "data-focus": hasFocus })),
    isEdited && editor(line, change),
  ];
}

// Show a plan. view keeps the state of the form between drawings.
export function planView(question, view, answer, cancel) {
  const { consequence, verb } = question;
  function change(line, value) {
    Object.assign(view, { waiting: question, edited: undefined, changed: `${line.name} ${line.number}` });
    answer(hex(value === undefined ? `${line.number}` : `${line.number} ${value}`));
    redraw();
  }
  // The second half of a double click on the previous question must not confirm the plan.
  const confirm = ({ detail }) => detail > 1 || answer(hex("yes"));
  const rows = question.lines.map((line) => el("div", { class: line.starts_group ? "row group" : "row" },
    el("dt", {}, line.label), el("dd", {}, control(line, view, change), hint(line.note))));
  // A plan that shares or removes existing files has no default button, so Enter does not confirm it.
  return el("div", { class: "question plan", "data-key": `plan ${question.number}`, inert: view.waiting === question },
    el("p", { class: "summary", tabindex: -1, "data-focus": Boolean(consequence) && !view.changed }, question.text),
    el("dl", {}, rows),
    consequence && el("p", { class: "consequence" }, `Choose ${verb} to ${consequence}.`),
    el("div", { class: "buttons end" }, cancel,
      view.edited === undefined && button(verb, confirm, { class: !consequence && "primary", "data-focus": !consequence })));
}

// Show a recovery page. Its keys count only after the user has typed some of the words.
// After a wrong answer, complaint is the command's output.
export const sheetView = (question, answer, complaint) => [
  paperView(question.sheet),
  el("div", { class: "question", "data-key": `sheet ${question.number}` },
    el("div", { class: "buttons" },
      button("Print", () => window.print(), { "data-focus": !complaint }), muted("Print it or write it down. It is shown only now.")),
    complaint,
    form("Confirm", ({ words }) => answer(hex(words)),
      field(capital(question.text), { name: "words", autocomplete: "off", "data-focus": Boolean(complaint) })),
    el("div", { class: "buttons" }, button("Make no paper", () => answer(hex("-")), { class: "link" }))),
];
