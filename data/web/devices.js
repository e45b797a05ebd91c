// SPDX-License-Identifier: MIT
// The members of a folder: their map, their roles, and revoking them.

import { act } from "./actions.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, capital, count } from "./format.js";
import { openInvite } from "./invite.js";
import { connectionOf, deviceMap, lastSeenOf } from "./map.js";
import { hex } from "./paths.js";
import { runJob } from "./questions.js";
import { badge, button, forScreenReaders, muted, name, table } from "./widgets.js";

const SHORT_ID = 16;
const ROLES = {
  reader: "only reads files",
  writer: "reads and changes files",
  admin: "also invites and revokes devices",
};
const COLUMNS = [
  ["Device", "title"], ["Role"], ["Copy"], ["Connection"], ["Last seen"],
  [forScreenReaders("Actions"), "actions"],
];

const target = (member) => ({ device: hex(member.device), folder: hex(member.folder) });

const revoke = (member) => runJob("Revoke a device", "revoke", target(member));

function chooseRole(member) {
  const title = ["Change the role of ", name(member.name)];
  openDialog(title, () => Object.entries(ROLES).map(([role, meaning]) =>
    el("p", { class: "choice" },
      button(capital(role), () => act(title, "role", { ...target(member), role: hex(role) }),
        { disabled: role === member.role }),
      muted(meaning))));
}

function actions(member) {
  const labelled = (verb) => ({ "aria-label": `${verb} ${member.name}` });
  return el("div", { class: "buttons end" },
    member.role !== "helper" && !member.sheet &&
      button("Role", () => chooseRole(member), { class: "small", ...labelled("Role of") }),
    button("Revoke", () => revoke(member), { class: "small danger", ...labelled("Revoke") }));
}

// Say what a keeper lacks, as the daemon has counted it.
function lackOf(member, { lacking, lacking_known: isKnown } = {}) {
  if (!member.keeper || !lacking) return undefined;
  const lack = lacking.find(({ device }) => device === member.device);
  if (lack) return el("span", { class: "lack" }, `Lacks ${bytes(lack.bytes)}`, muted(` (${count(lack.files, "file")})`));
  if (member.silent) return muted("Not confirmed lately");
  return muted(isKnown ? "Up to date" : "Checking…");
}

const keyKindOf = (member) => (member.owner_key ? "The owner key" : "A recovery key");

function row(member, folder, isAdmin) {
  const isFormer = member.role === "none";
  const isDevice = !isFormer && !member.sheet;
  return {
    key: member.device,
    cells: [
      [el("strong", {}, name(member.name)), el("code", { class: "id" }, member.device.slice(0, SHORT_ID))],
      [
        badge(isFormer ? "former member" : member.role, member.role === "admin" ? "accent" : ""),
        member.person && badge(["belongs to ", name(member.person)]),
        member.keeper && (member.silent ? badge("silent keeper", "warning") : badge("keeper", "good")),
      ],
      folder.role !== "helper" && lackOf(member, folder.safety),
      isDevice ? connectionOf(member) : muted(member.sheet ? keyKindOf(member) : ""),
      !member.sheet && el("span", { class: "seen muted" }, lastSeenOf(member)),
      isAdmin && !member.self && !isFormer && !member.owner_key && actions(member),
    ],
  };
}

export function devicesView({ overview, folder }) {
  const rank = (member) => (member.self ? 0 : 1 + (member.role === "none"));
  const members = overview.peers
    .filter((member) => member.folder === folder.name)
    .sort((a, b) => rank(a) - rank(b) || (a.name > b.name) - (a.name < b.name));
  const self = members.find((member) => member.self);
  const others = members.filter((member) => rank(member) === 1 && !member.sheet);
  const isAdmin = folder.role === "admin";

  return [
    el("section", { class: "card" },
      el("div", { class: "card-head" },
        el("h2", {}, "Connections"),
        isAdmin
          ? button("Invite a device", () => openInvite(folder), { class: "primary" })
          : muted("Only an admin can invite and revoke.")),
      self && deviceMap(self, others),
      !others.length && el("p", { class: "muted centred" }, "No other device shares this folder.")),
    el("section", { class: "card flush" },
      table("devices", COLUMNS, members.map((member) => row(member, folder, isAdmin)))),
  ];
}
