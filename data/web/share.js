// SPDX-License-Identifier: MIT
// Zip downloads, and links for people who have no password.

import { confirmAct, showNotice } from "./actions.js";
import { call } from "./api.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { count, time } from "./format.js";
import { baseName } from "./paths.js";
import { query, redraw } from "./store.js";
import { button, copyable, empty, failure, forScreenReaders, form, loading, muted, name, table } from "./widgets.js";

const DAYS = [1, 7, 30, 365], DEFAULT_DAYS = 7;
const SCOPES = {
  file: "Anyone with the link can download this file without a password, including later changes.",
  dir: "Anyone with the link can download this directory as a zip without a password. " +
    "Files that are added later are shared too. " +
    "Hidden files, files that git or peerfs ignores, and symbolic links are left out.",
};
const OUTCOME_MS = 1000;
const START_POLLS = 120; // until a download that the browser has not begun is forgotten

const example = (total, first) => [total > 1 ? ", such as " : ": ", name(first), "."];

const zipChanges = ({ omitted, first_omitted: firstOmitted, renamed, first_renamed: firstRenamed }) => [
  omitted && [`It leaves out ${count(omitted, "symbolic link or special file", "symbolic links or special files")}`,
    example(omitted, firstOmitted)],
  renamed && [`It has a code such as %5C for a backslash or an invisible character in ${count(renamed, "name")}`,
    example(renamed, firstRenamed)],
].filter(Boolean);

// Download a signed link. A browser does not say why that fails, so the server is asked.
export async function downloadLink(url) {
  let outcome = await call("outcome", { url });
  if (!outcome.error) el("a", { href: url, download: true }).click();
  for (let polls = 0; !outcome.error && !outcome.ended && (outcome.running || polls < START_POLLS); polls++) {
    await new Promise((resolve) => { setTimeout(resolve, OUTCOME_MS); });
    const answer = await call("outcome", { url });
    outcome = answer.error && !answer.ended ? {} : answer;
  }
  if (outcome.error) {
    showNotice("error", "Download: failed", [outcome.error]);
  } else if (outcome.omitted || outcome.renamed) {
    showNotice("warning", outcome.omitted ? "The zip is not complete" : "The zip has other names", zipChanges(outcome));
  }
}

// operation is "file" or "zip".
export async function download(operation, parameters) {
  closeDialog();
  const { url, error } = await call(operation, parameters);
  if (error) showNotice("error", "Download: failed", [error]);
  else downloadLink(url);
}

export const zipButton = (dir) => button("Download as zip", () => download("zip", { path_hex: dir.hex }));

// Show a link, or first the form that creates it.
function openLink(path, type, link) {
  async function create({ days }) {
    if (link && !link.error) return;
    link = {};
    link = await call("link_create", { path_hex: path.hex, seconds: days * 86400 });
    redraw();
  }
  const choice = (days) => el("option", { value: days, selected: days === DEFAULT_DAYS }, count(days, "day"));
  openDialog(["Share ", name(baseName(path.text))], () => {
    const url = link?.url && new URL(link.url, location).href;
    return [
      el("p", {}, SCOPES[type], " Renaming or moving it suspends the link."),
      link?.suspended && failure(`this link is suspended, because ${link.reason}`),
      url ? [copyable(url), muted(`It lasts until ${time(link.expires_ms)}, unless you revoke it under “Links”.`)]
        : form("Create link", create,
          el("label", { class: "field" }, "Expires after", el("select", { name: "days" }, DAYS.map(choice)))),
      url && navigator.share && button("Send…", () => navigator.share({ url }).catch(() => {}), { class: "primary" }),
      link?.error && failure(link.error),
    ];
  });
}

export const shareButton = (path, type) =>
  path.folder.links && SCOPES[type] && button("Share", () => openLink(path, type));

function row(link) {
  const revoke = () => confirmAct({
    label: ["Revoke the link to ", name(baseName(link.path))],
    effect: "The link stops working for everyone who has it.",
    verb: "Revoke",
    dangerous: true,
  }, "link_revoke", { id: link.id });
  const resume = () => confirmAct({
    label: ["Resume the link to ", name(baseName(link.path))],
    effect: [`It is suspended, because ${link.reason}. `, "Everyone who has the link then gets what is now at ", name(link.path), "."],
    verb: "Resume",
    dangerous: link.suspended === "other",
  }, "link_resume", { id: link.id });
  const suspension = [
    el("p", {}, el("strong", {}, "Suspended"), muted(`, because ${link.reason}.`)),
    link.suspended !== "absent" && button("Resume", resume, { class: "small", "aria-label": `Resume ${link.path}` }),
  ];
  return {
    key: link.id,
    cells: [
      button(name(link.path), () => openLink({ text: link.path }, link.type, link), { class: "link" }),
      link.suspended ? suspension : muted(`until ${time(link.expires_ms)}`),
      button("Revoke", revoke, { class: "small", "aria-label": `Revoke ${link.path}` }),
    ],
  };
}

export function linkList() {
  const answer = query("link_list");
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  if (!answer.links.length) return empty("symlink", "No links", muted("To create one, open a file and choose Share."));
  return table("links", [["Name", "title"], ["Works"], [forScreenReaders("Actions"), "actions"]],
    answer.links.sort((a, b) => a.expires_ms - b.expires_ms).map(row));
}
