// SPDX-License-Identifier: MIT
// The one dialog for commands: it shows their output, and each question with its default.
// The page knows none of the questions. Closing the dialog answers nothing.

import { EXIT_PARTLY, isResidency, needsUser } from "./actions.js";
import { withoutCommands } from "./advice.js";
import { call } from "./api.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { capital, sentence } from "./format.js";
import { invitationView } from "./invitation.js";
import { hex } from "./paths.js";
import { absolute, directoryField } from "./picker.js";
import { planView, sheetView } from "./plan.js";
import { query, redraw, refresh } from "./store.js";
import { button, copyable, failure, field, folded, form, loading, muted, problem } from "./widgets.js";

const POLL_MS = 300;

const SUCCESS = {
  create: "The folder is ready.",
  join: "This computer has joined.",
  recover: "Your folders are back on this computer.",
  pair: "The other computer has been admitted.",
  offer: "The invitation has been sent.",
  keep: "This computer keeps a full copy.",
  evict_unused: "The space is free.",
  owner_print: "The folder has its own recovery paper.",
  paper: "The new recovery paper is in use.",
  leave: "This computer has left the folder.",
};
const REPORT = /^(Show|Check) /; // the label of a fix whose output is what the user wants

const buttons = (...children) => el("div", { class: "buttons end" }, children);

// Drop the empty lines, and mark the lists of files: a heading that ends in a colon, and the indented
// items below it.
function withLists(output) {
  const lines = output.filter((line) => line.text).map((line) => ({ ...line }));
  lines.forEach((line, i) => {
    const above = lines[i - 1];
    if (line.warning || !/^ {2}\S/.test(line.text) || !(above?.isItem || above?.text.endsWith(":"))) return;
    line.isItem = line.isInList = above.isInList = true;
  });
  return lines;
}

// Show what a command has printed. The items of a list, and lines that are aligned with spaces, stay
// together and unchanged.
export function outputView(lines, hasFailed) {
  const blocks = [];
  for (const { text, warning, isItem } of withLists(lines)) {
    const isAligned = isItem || (!warning && text.trim().includes("  "));
    if (isAligned && blocks.at(-1)?.isAligned) blocks.at(-1).text += `\n${text}`;
    else blocks.push({ text, warning, isAligned });
  }
  const error = hasFailed && blocks.findLast((block) => block.warning);
  return blocks.map((block) => {
    if (block === error) return failure(block.text);
    if (block.warning) return el("ul", {}, problem({ severity: "warning", text: sentence(block.text) }));
    return block.isAligned ? el("pre", { class: "output", tabindex: 0 }, block.text) : el("p", {}, sentence(withoutCommands(block.text.trim())));
  });
}

// Show success as one sentence. Warnings, lists of files, and lines that leave something to do, stay
// in view.
function successView(output, success = "Finished.") {
  const lines = withLists(output).filter(({ text }) => !isResidency(text));
  const matters = ({ text, warning, isInList }) => warning || isInList || needsUser(text);
  const rest = lines.filter((line) => !matters(line));
  return el("div", { class: "transcript" },
    rest.length === 1 ? outputView(rest) : el("p", {}, success),
    outputView(lines.filter(matters)),
    rest.length > 1 && folded(el("div", { class: "transcript" }, outputView(rest))));
}

// A question replaces the output before it, so advice from there is repeated at the end.
function reminders(earlier) {
  const lines = earlier.filter(({ text }) => needsUser(text));
  return lines.length > 0 && el("div", { class: "transcript earlier" }, muted("Earlier messages:"), outputView(lines));
}

function inputView({ text, input }, answer, typed) {
  const { home } = query("overview", { first_paint: true }, { once: true });
  function submit({ value }) {
    typed.set(text, value);
    answer(hex(input === "DIR" ? absolute(value, home) : value.trim()));
  }
  const value = typed.get(text);
  return form("Continue", submit, input === "DIR" ? directoryField(text, "value", home, { value }) : field(text, { name: "value", value }));
}

// typed keeps the answer to each question with a field, in case it is asked again.
export function questionView(question, answer, cancel, typed) {
  // The second half of a double click must not answer the next question.
  const choice = (label, value) => button(label, ({ detail }) => detail > 1 || answer(value),
    { class: question.default === value && "primary", "data-focus": question.default === value });
  return el("div", { class: "question", "data-key": `${question.number} ${question.text}` }, question.input
    ? [inputView(question, answer, typed), cancel && buttons(cancel)]
    : [el("p", { class: "summary", tabindex: -1, "data-focus": typeof question.default !== "boolean" }, question.text),
      buttons(cancel, choice("No", false), choice("Yes", true))]);
}

// Return the state of a job. started is the reply that named it, and keeps the final state.
export function stateOf(started) {
  if (started.error) return { error: started.error, hasFailed: true };
  if (started.result) return started.result;
  const state = (started.job && query("job", { job: started.job }, { everyMs: POLL_MS })) ?? {};
  if (state.exit === undefined) return state;
  started.result = { ...state, hasFailed: state.exit !== 0 && state.exit !== EXIT_PARTLY };
  setTimeout(refresh); // The view below the dialog still shows the command's work half done.
  return started.result;
}

export function jobView(started) {
  const { job } = started;
  const { error, exit, hasFailed, cancelled, output = [], earlier = [], code, progress, fraction, question, invitation } = stateOf(started);
  if (error) return failure(error);
  if (!job) return loading();
  const lines = el("div", { class: "transcript" }, outputView(output, Boolean(exit) && !cancelled));
  if (hasFailed) return [lines, (cancelled || !output.length) && failure("the command was stopped")];
  if (exit === 0 && invitation) return invitationView(invitation, output.filter(({ warning }) => warning).map(({ text }) => text));
  if (exit !== undefined) {
    return [exit || (started.isReport && output.length) ? lines : successView(output, started.success),
      invitation && copyable(invitation.text),
      reminders(earlier),
      buttons(button("Done", closeDialog, { class: "primary", "data-focus": true, "data-key": "done" }))];
  }
  const cancel = button("Cancel", () => {
    call("job", { job, cancel: true });
    closeDialog();
  }, { class: "aside", "data-key": "cancel" });
  const answer = (value) => call("job", { job, question: question.number, answer: value }).then(() => refresh());
  // A plan stays in view while the command applies a change to it.
  const view = started.view ??= {};
  if (question && question.number !== view.waiting?.number) view.waiting = undefined;
  const asked = view.waiting ?? question;
  if (asked?.lines) return [lines, planView(asked, view, answer, cancel)];
  if (asked?.sheet) return sheetView(asked, answer, output.some(({ warning }) => warning) && lines);
  return [
    code && [el("p", {}, code.caption), el("p", { class: "words" }, code.words)],
    lines,
    question ? questionView(question, answer, cancel, view.typed ??= new Map()) : [
      progress && el("label", { class: "job-progress" }, el("progress", { value: fraction }), muted(progress)),
      buttons(cancel, !code && muted("Working… This continues if you close the page.")),
    ],
  ];
}

// Start an action that may ask. Return an object for jobView(), which the reply fills in.
export function startJob(title, operation, parameters) {
  const started = { success: SUCCESS[operation] };
  call(operation, { ...parameters, questions: true, title }).then((reply) => {
    Object.assign(started, reply);
    redraw();
  });
  return started;
}

// Show a form, and then its job. If that fails, the form returns with its input.
export const formWithJob = (formView, started) => [
  el("div", { "data-key": "form", hidden: Boolean(started && !stateOf(started).hasFailed) }, formView),
  started && jobView(started),
];

export const openJob = (title, started) => openDialog(title, () => jobView(started));

export const runJob = (title, operation, parameters) => openJob(title, startJob(title, operation, parameters));

// Run the fix of a problem. The server may ask a question before it starts the command.
export function runFix({ id, label, folder }, about) {
  const typed = new Map();
  let started = {}, asked;
  async function send(answer) {
    if (answer === false) return closeDialog();
    started = {};
    redraw();
    started = { ...await call("fix", { id, answer }), isReport: REPORT.test(label) };
    asked = started.question ?? asked;
    return redraw();
  }
  const question = () => [el("p", { class: "muted" }, capital(about)), questionView(asked, send, undefined, typed)];
  openDialog(folder ? `${folder}: ${label}` : label, () => (started.question
    ? question()
    : [asked?.input && stateOf(started).hasFailed && question(), jobView(started)]));
  send();
}
