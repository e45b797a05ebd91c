// SPDX-License-Identifier: MIT
// The settings of a folder: its full copy, cache size, history, rate limits, ignore rules and recovery, and leaving it.

import { act, errorsOf, showNotice, showSuccess } from "./actions.js";
import { call } from "./api.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { folderPage } from "./folder.js";
import { count, exactBytes } from "./format.js";
import { paperView } from "./paper.js";
import { historySetting, limitSetting } from "./limits.js";
import { hex, unhex } from "./paths.js";
import { formWithJob, jobView, outputView, runJob, startJob, stateOf } from "./questions.js";
import { paperSetting, paperWordsField } from "./recovery.js";
import { applyProposals, findMistakes } from "./rules.js";
import { query, redraw, refresh } from "./store.js";
import { button, failure, field, form, loading, muted, problem, setting } from "./widgets.js";

const EXIT_CONFLICT = 8;
const EXIT_REFUSED = 9;
const EXIT_LAST_COPY = 13;
// cache_set takes these for "no limit", because older scripts rely on that. A person means the opposite.
const MEANS_NO_CACHE = /^(0[0.]*\s*[a-z]*|off|none)$/i;

const buttons = (...children) => el("div", { class: "buttons end" }, children);

function openCache({ name }) {
  const title = `Cache size of ${name}`, folder = hex(name);
  let errors;
  async function save({ size }) {
    if (MEANS_NO_CACHE.test(size.trim())) {
      errors = ['The cache cannot be turned off. Write a small size such as 100M, or "any" for no limit.'];
      return redraw();
    }
    const result = await call(size.trim() ? "cache_set" : "cache_unset", { folder, size: hex(size.trim()) });
    errors = errorsOf(result);
    if (errors) return redraw();
    closeDialog();
    showSuccess([title, ": saved"], result);
    return refresh({ afterAction: true });
  }
  openDialog(title, () => {
    const answer = query("cache_get", { folder }, { once: true });
    if (!answer) return loading();
    if (errorsOf(answer)) return errorsOf(answer).map(failure);
    const value = !answer.printed.default && exactBytes(answer.printed.value);
    return [
      form("Save", save,
        field("Size, such as 500M or 20G", { name: "size", required: false, placeholder: "automatic", value }),
        muted("Above this size, files that another computer keeps are freed. Pinned and kept files always stay.")),
      errors?.map(failure),
    ];
  });
}

const mistakeView = ({ line, cause, patterns }) => problem({ severity: "warning", text: line, detail: cause },
  patterns.length > 0 && [muted("Write instead:"), el("pre", { class: "output" }, patterns.join("\n"))]);

function openRules({ name: folder, mount_hex: mount }, local) {
  const title = `Ignore rules of ${folder}, for ${local ? "this computer" : "all computers"}`;
  let shown, theirs, error, doubted;
  function check({ text }) {
    const { home } = query("overview", { first_paint: true }, { once: true });
    const mistakes = findMistakes(text, unhex(shown.text_hex), { home, mount: unhex(mount) });
    if (!mistakes.length) return save(text);
    doubted = { text, mistakes };
    return redraw();
  }
  function oninput() { // The buttons below must not save an earlier text.
    doubted = undefined;
    redraw();
  }
  const doubtsView = ({ text, mistakes }) => [
    failure("the rules were not saved, because these lines probably match nothing"),
    el("ul", { class: "problems" }, mistakes.map(mistakeView)),
    buttons(button("Save as typed", () => save(text)),
      mistakes.every(({ patterns }) => patterns.length) &&
        button("Correct and save", () => save(applyProposals(text, mistakes)), { class: "primary", "data-focus": true })),
  ];
  async function save(text) {
    doubted = undefined;
    const { fingerprint } = theirs ?? shown;
    const result = await call("rules_set", { folder, local, fingerprint, text: text.replace(/[^\n]$/, "$&\n") });
    if (result.exit === EXIT_CONFLICT) theirs = await call("rules_get", { folder, local });
    ({ error } = result);
    if (error) return redraw();
    closeDialog();
    return showNotice("good", [title, ": saved"], ["If existing files disagree with the rules, the overview offers to apply them."]);
  }
  openDialog(title, () => {
    if (!shown) return loading();
    if (shown.error) return failure(shown.error);
    return [
      form("Save", check,
        el("label", { class: "field" }, "One pattern on each line, as in .gitignore",
          el("textarea", { name: "text", rows: 8, oninput, spellcheck: "false", placeholder: "node_modules/\n*.tmp" }, unhex(shown.text_hex))),
        muted("*.log matches every name that ends in .log, and /Private that entry at the top of the folder. Case matters. " +
          "A new file that matches stays on the computer that created it, with no history and no second copy.")),
      doubted && doubtsView(doubted),
      error && failure(error),
      theirs?.fingerprint && [
        el("p", {}, "These are the rules now. Copy the ones that you want to keep, and save again."),
        el("pre", { class: "output" }, unhex(theirs.text_hex)),
      ],
    ];
  });
  call("rules_get", { folder, local }).then((rules) => {
    shown = rules;
    redraw();
  });
}

const OWNER_WORDS = [[5, 6], [7, 4], [8, 5]]; // line and column, in the key's secret half

// Offer to make a printed key the owner key. The user shows that the words are on paper.
function ownerProposal(folder, lines) {
  const key = lines[0].match(/sheet-[0-9a-f]{4}/)[0];
  const rows = lines.filter((line) => !line.startsWith("#")).map((line) => line.trim().split(/\s+/));
  let isWrong, result;
  async function submit(typed) {
    isWrong = OWNER_WORDS.some(([line, column]) =>
      rows[line - 1][column].slice(0, 3) !== typed[`line${line}`].trim().toLowerCase().slice(0, 3));
    if (!isWrong) result = await call("owner_key", { folder: hex(folder), key: hex(key) });
    redraw();
  }
  return () => {
    if (result) return errorsOf(result)?.map(failure) ?? el("p", { role: "status" }, `${key} is now the owner key.`);
    return [
      form("Make it the owner key", submit,
        el("p", {}, "A stolen admin computer can revoke this key, unless you make it the folder's owner key. ",
          "To do so, type three words from your paper."),
        OWNER_WORDS.map(([line, column]) => el("label", { class: "field" }, `Line ${line}, word ${column}`,
          el("input", { name: `line${line}`, required: true, autocomplete: "off", spellcheck: "false" })))),
      isWrong && failure("Those are not the words on the paper."),
    ];
  };
}

// The key is not in the store of answers, so it ends with the dialog.
export function openRecovery({ name, owner_key_possible: canBeOwner }) {
  let result, isRequested, proposal;
  async function create() {
    isRequested = true;
    redraw();
    result = await call("recovery", { folder: hex(name) });
    if (canBeOwner && !errorsOf(result)) proposal = ownerProposal(name, result.output);
    redraw();
  }
  openDialog(`Recovery key of ${name}`, () => {
    if (!isRequested) {
      return [
        el("p", {}, "A recovery key makes a new computer an admin if yours are lost. Anybody who has it can read the folder."),
        buttons(button("Cancel", closeDialog), button("Create a key", create, { class: "primary" })),
      ];
    }
    if (!result) return loading();
    return errorsOf(result)?.map(failure) ?? [
      el("p", {}, "Print it now, because it is shown only once. If that fails, revoke it under “Computers”."),
      buttons(button("Done", closeDialog), button("Print", () => window.print(), { class: "primary", "data-focus": true })),
      paperView(result.output),
      proposal?.(),
    ];
  }, "wide");
}

// An owner key must appoint its successor, so the command needs its words.
export function openOwnerKey({ name, paper, owner_key: present }) {
  const title = `Print an owner key for ${name}`;
  let started;
  function start({ code }) {
    started = startJob(title, "owner_print", { folder: hex(name), code });
    redraw();
  }
  openDialog(title, () => formWithJob(form("Continue", start,
    el("p", {}, "An owner key always gets this folder back, and no computer can revoke it. Anybody who has it can read the folder."),
    present && paperWordsField(paper === "owns" ? "All words on your recovery paper, which owns the folder now" : "All words of the present owner key")),
  started), "wide");
}

// The old words are not needed, so a key that was not printed can simply be replaced again.
export function openKeyReplacement({ name, paper }) {
  const isPaper = paper === "owns";
  let result, isRequested;
  async function replace() {
    isRequested = true;
    redraw();
    result = await (isPaper ? call("replace_paper", {}) : call("replace_key", { folder: hex(name) }));
    redraw();
  }
  openDialog(isPaper ? "Replace your recovery paper" : `Replace the owner key of ${name}`, () => {
    if (!isRequested) {
      return [
        el("p", {}, "You get new words to print. The old words stop working on each computer that trusts the new ones."),
        buttons(button("Cancel", closeDialog), button(isPaper ? "Replace the paper" : "Replace the key", replace, { class: "primary danger" })),
      ];
    }
    if (!result) return loading();
    return errorsOf(result)?.map(failure) ?? [
      el("p", {}, "Print it now, because it is shown only once."),
      el("p", {}, "Then choose “Trust that recovery paper” in the overview of every other computer, and remove any computer that you do not know."),
      buttons(button("Done", closeDialog), button("Print", () => window.print(), { class: "primary", "data-focus": true })),
      paperView(result.output),
    ];
  }, "wide");
}

export function openLeave({ name, role }) {
  const title = `Leave ${name}`;
  let started, keepsFiles;
  function leave(force) {
    started = startJob(title, "leave", { folder: hex(name), "keep-files": keepsFiles, force });
    redraw();
  }
  function submit({ files }) {
    keepsFiles = files === "keep";
    leave(false);
  }
  const choice = (value, checked, label, meaning) => el("label", { class: "choice" },
    el("input", { type: "radio", name: "files", value, checked }), el("span", {}, el("strong", {}, label), " ", muted(meaning)));
  const canRead = role !== "helper";
  openDialog(title, () => {
    if (!started) {
      return form("Leave", submit,
        el("p", {}, "This computer stops being a member, and needs a new invitation to come back."),
        canRead && choice("keep", true, "Keep the files.", "They become a plain directory, without their history."),
        choice("delete", !canRead, "Delete them here.", "Files that no other computer has would be lost, so that is checked first."));
    }
    return [
      jobView(started),
      [EXIT_REFUSED, EXIT_LAST_COPY].includes(stateOf(started).exit) && [
        buttons(button("Leave anyway…", () => leave(true), { class: "danger", "data-key": "force" }),
          button("Stay", closeDialog, { class: "primary", "data-focus": true, "data-key": "stay" })),
      ],
    ];
  });
}

const WHAT_STAYS = "Pinned files stay, and you are asked about those that you have opened recently.";

const freeSpace = ({ name, mount_hex: path }) => runJob(`Free the space of ${name}`, "evict_unused", { path });

// "keep none" evicts nothing, so the dialog goes on to offer that.
function openOnDemand(folder) {
  const title = `Store ${folder.name} on demand`;
  let started;
  function stopKeeping() {
    started = startJob(title, "keep", { path: folder.mount_hex, what: hex("none") });
    redraw();
  }
  openDialog(title, () => {
    if (!started) {
      return [
        el("p", {}, "The folder then has one full copy less. Files that are not here can be opened only while another computer is connected."),
        folder.keepers > 0 && el("p", {}, "You can free the space in the next step. To keep some files for use without a network, ",
          "first choose “Always Keep Here” in their details."),
        buttons(button("Cancel", closeDialog), button("Stop keeping", stopKeeping, { class: "primary danger" })),
      ];
    }
    const { exit, output } = stateOf(started);
    if (exit !== 0) return jobView(started);
    const done = (label) => button(label, closeDialog, { "data-key": "done" });
    return [
      el("p", {}, "This computer now stores files on demand. No space has been freed yet."),
      outputView(output.filter(({ warning }) => warning)),
      folder.keepers > 0 ? [
        el("p", {}, `Free the space now? ${WHAT_STAYS}`),
        buttons(done("Not now"), button("Free the space", () => freeSpace(folder), { class: "primary", "data-focus": true, "data-key": "free" })),
      ] : [el("p", {}, "The files stay here until another computer keeps a full copy."), buttons(done("Done"))],
    ];
  });
}

export function copySetting(folder) {
  const { name, keeps, keepers, mount_hex: path } = folder;
  if (keeps) {
    return setting("This computer keeps a full copy", "Every file is here, also without a network.",
      button("Store on demand", () => openOnDemand(folder)));
  }
  return setting("This computer stores files on demand",
    ["A file is downloaded when you open it.", keepers > 0 && ` You can free the space again. ${WHAT_STAYS}`],
    keepers > 0 && button("Free the space", () => freeSpace(folder)),
    button("Keep a full copy", () => runJob(`Keep all of ${name} here`, "keep", { path, what: hex("all") })));
}

function pauseSetting({ name, paused }) {
  const verb = paused ? "Resume" : "Pause";
  return setting(paused ? "Syncing is paused" : "Syncing is on", "While it is paused, nothing is sent or received.",
    button(verb, () => act(`${verb} ${name}`, verb.toLowerCase(), { folder: hex(name) })));
}

function recoverySetting({ overview, folder }) {
  const keys = overview.peers.filter((peer) => peer.folder === folder.name && peer.sheet && !peer.paper && peer.role !== "none");
  const names = keys.map((key) => key.name).join(", ");
  return setting(keys.length ? `This folder has ${count(keys.length, "recovery key")}: ${names}` : "This folder has no recovery key of its own",
    "Such a key has 68 words, and gets only this folder back. It suits a team's folder.",
    folder.role === "admin" && button("Print a recovery key", () => openRecovery(folder)),
    folder.role === "admin" && button("Print an owner key", () => openOwnerKey(folder)));
}

export function settingsView(context) {
  const { folder } = context, mayWrite = folder.allowed.edits;
  return folderPage(context, el("ul", { class: "settings" },
    mayWrite && Boolean(folder.mount) && copySetting(folder),
    pauseSetting(folder),
    setting("Cache", "How much space the files that you have opened may take.", button("Cache size", () => openCache(folder))),
    folder.role !== "helper" && historySetting(folder),
    limitSetting(folder),
    Boolean(folder.mount) && setting("Ignored files", "Files that match a rule are not shared.",
      mayWrite && button("Rules for all computers", () => openRules(folder, false)),
      button("Rules for this computer", () => openRules(folder, true))),
    folder.role === "admin" && paperSetting(context.overview),
    folder.role !== "helper" && recoverySetting(context),
    setting("Membership", "Stop sharing this folder on this computer. You can keep its files.",
      button("Leave the folder", () => openLeave(folder), { class: "danger" }))));
}
