// SPDX-License-Identifier: MIT
// The computers, each with its folders; the recovery paper and keys; and the map of connections.

import { act, confirmAct, errorsOf, openActionForm } from "./actions.js";
import {
  administered, byPerson, computerIcon, computerName, computersOf, copiesKeptBy, formerComputersOf, personField, personOf,
  presenceOf, progressOf, shortId,
} from "./computers.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, capital, count, time } from "./format.js";
import { offerButton, offeredTo } from "./invite.js";
import { deviceMap } from "./map.js";
import { addComputerButton } from "./overview.js";
import { hex } from "./paths.js";
import { fixButton } from "./problems.js";
import { runJob } from "./questions.js";
import { paperSetting } from "./recovery.js";
import { retire, revoke, revokeInFolder } from "./removal.js";
import { link } from "./route.js";
import { query, UNTIL_ACTION } from "./store.js";
import { badge, button, failure, field, form, forScreenReaders, muted, name, setting, table } from "./widgets.js";

const ROLES = {
  reader: "only reads files",
  writer: "reads and changes files",
  admin: "also adds and removes computers",
};
const ACTIONS = [forScreenReaders("Actions"), "actions"];
const FOLDER_COLUMNS = [["Folder", "title"], ["Role"], ["Copy"], ACTIONS];
const KEY_COLUMNS = [["Key", "title"], ["Folder"], ["Kind"], ACTIONS];

const target = (member) => ({ device: hex(member.device), folder: hex(member.folder) });

const canManage = (overview, member) =>
  !member.self && administered(overview).some((folder) => folder.name === member.folder);

function chooseRole(member) {
  const title = ["Change the role of ", name(member.name), " in ", name(member.folder)];
  openDialog(title, () => Object.entries(ROLES).map(([role, meaning]) =>
    el("p", { class: "choice" },
      button(capital(role), () => act(title, "role", { ...target(member), role: hex(role) }),
        { disabled: role === member.role }),
      muted(meaning))));
}

// Ask for the last day of a member or a guest. subject has the parameters that name it.
export function openLastDay(title, effect, subject, hasDate) {
  openActionForm(title, (submit) => {
    const setDate = ({ date }) => submit("until", { ...subject, date: hex(date) });
    return [
      el("p", {}, effect),
      form("Set the date", setDate, field("Last day, such as 2027-03-31, Friday or 2w", { name: "date" })),
      hasDate && button("Remove the date", () => setDate({ date: "never" }), { class: "link" }),
    ];
  });
}

const chooseDate = (member) => openLastDay(["Change the access of ", name(member.name), " to ", name(member.folder)],
  "After its last day, nothing syncs with that computer. Nothing is deleted, and a later date undoes it.",
  target(member), member.until_ms !== undefined);

export const openDate = ({ peers }, { device, folder }) =>
  chooseDate(peers.find((member) => member.device === device && member.folder === folder));

const accessOf = ({ access, until_ms: ms }) => `${access === "ended" ? "access ended" : "until"} ${time(ms)}`;

function dateBadge({ members }) {
  const [first] = members.filter(({ access }) => access).sort((a, b) => a.until_ms - b.until_ms);
  return first && badge(accessOf(first), first.access === "limited" ? "" : "warning");
}

// Say what a keeper lacks, as the daemon has counted it.
function lackOf(member, { lacking, lacking_known: isKnown } = {}) {
  if (!lacking || member.self) return undefined;
  const lack = lacking.find(({ device }) => device === member.device);
  if (lack) return `Lacks ${bytes(lack.bytes)} (${count(lack.files, "file")})`;
  if (member.distrusted) return "Does not count: revoked in another folder";
  if (member.silent) return "Not confirmed lately";
  return isKnown ? "Up to date" : "Checking…";
}

function copyOf(member, folder) {
  if (!member.keeper) return muted(member.role === "helper" ? "Encrypted data" : "Files on demand");
  const lack = folder.role !== "helper" && lackOf(member, folder.safety);
  return ["Keeps a full copy", lack && muted(` · ${lack}`)];
}

// A helper has no page of its own, and only an admin can make it a keeper.
function keepButton(overview, member) {
  const label = `Keep a full copy of ${member.folder} on ${member.name}`;
  const keep = () => act(label, "keep_helper", { device: hex(member.name), folder: hex(member.folder) });
  return member.role === "helper" && !member.keeper && canManage(overview, member) &&
    [" ", button("Keep a full copy", keep, { class: "small", "aria-label": label })];
}

function folderRow(overview, member) {
  const folder = overview.folders.find((one) => one.name === member.folder) ?? {};
  return {
    key: member.folder,
    cells: [
      el("a", { href: link("files", { folder: member.folder }) }, name(member.folder)),
      el("span", { title: ROLES[member.role] }, capital(member.role), member.access && muted(` · ${accessOf(member)}`)),
      [copyOf(member, folder), keepButton(overview, member)],
      canManage(overview, member) && el("div", { class: "buttons end" },
        member.role !== "helper" && button("Change role", () => chooseRole(member),
          { class: "link quiet", "aria-label": `Change role of ${member.name} in ${member.folder}` }),
        member.role !== "admin" && button("End date", () => chooseDate(member),
          { class: "link quiet", "aria-label": `End date of ${member.name} in ${member.folder}` }),
        button("Stop sharing", () => revokeInFolder(member),
          { class: "link quiet", "aria-label": `Stop sharing ${member.folder} with ${member.name}` })),
    ],
  };
}

const offerRow = (folder) => ({ key: folder.name, cells: [name(folder.name), "", muted("Invited, and not accepted yet"), ""] });

const removalButtons = (overview, computer) => computer.members.some((member) => canManage(overview, member)) && [
  button("No longer used", () => retire(overview, computer.device),
    { class: "small", "aria-label": `Retire ${computer.name}: no longer used` }),
  button("Lost or stolen", () => revoke(computer),
    { class: "small danger", "aria-label": `Revoke ${computer.name}: lost or stolen` }),
];

function rolesOf({ members }) {
  const roles = [...new Set(members.map(({ role }) => role))];
  return `${capital(roles.join(" or "))} in ${members.length === 1 ? members[0].folder : count(members.length, "folder")}`;
}

function removalsOf({ peers }, { device }) {
  const folders = peers.filter((peer) => peer.device === device && peer.role === "none").map(({ folder }) => folder);
  return folders.length > 0 && [" · no longer in ", name(folders.join(", "))];
}

const computerHead = (overview, computer, title) => el("div", { class: "computer-head" },
  computerIcon(computer),
  el("div", {},
    el("div", { class: "tags" }, el("h2", {}, title), presenceOf(computer),
      computer.person && !computer.person_unknown && badge(["belongs to ", name(computer.person)]), dateBadge(computer)),
    muted(rolesOf(computer), " · ", copiesKeptBy(computer, overview), removalsOf(overview, computer)),
    progressOf(computer)),
  el("div", { class: "buttons" }, offerButton(overview, computer), removalButtons(overview, computer)));

const computerRow = (overview, computer, all) => el("li", { class: "computer", "data-key": computer.device },
  computerHead(overview, computer, el("a", { href: link("devices", { device: computer.device }) }, computerName(computer, all))));

const servesPrivateFolder = ({ folders }, { members }) => members.some((member) => member.role === "helper" &&
  folders.some((folder) => folder.name === member.folder && folder.for_own_computer === "included"));

function ownSetting(overview, computer) {
  const answer = query("own_get", {}, { once: UNTIL_ACTION });
  if (!answer || errorsOf(answer)) return answer && el("li", {}, errorsOf(answer).map(failure));
  const own = answer.printed.computers.find(({ device }) => device === computer.device);
  const parameters = (word) => ({ device: hex(computer.device), answer: hex(word) });
  if (own) {
    return setting("One of your own computers", `It is invited to your new folders as ${own.role}.`,
      button("It is not mine", () => act(["Stop treating ", name(computer.name), " as your own"], "own_set", parameters("no"))));
  }
  if (servesPrivateFolder(overview, computer)) return setting("Your server", "It is invited to store your new folders, encrypted, unless you share them with other people.");
  return setting("Not one of your own computers", "It gets your new folders only if you share them.",
    button("It is mine", () => confirmAct({
      label: ["Treat ", name(computer.name), " as your own computer"],
      effect: "It is then invited to your new folders, and this computer can be set to accept its invitations without asking.",
      verb: "Yes, it is mine",
    }, "own_set", parameters("yes"))));
}

function choosePerson(overview, computer) {
  const device = hex(computer.device);
  openActionForm(["Name the person of ", name(computer.name)], (submit) =>
    form("Save", ({ person }) => submit(person.trim() ? "label" : "unlabel", { device, person: hex(person.trim()) }),
      personField(overview, "Whose computer is it?", { value: personOf(computer) }),
      muted("Give all computers of one person the same name. To remove the name, leave the field empty.")));
}

function personSetting(overview, computer) {
  const person = personOf(computer);
  const canName = administered(overview).some((folder) => computer.members.some((member) => member.folder === folder.name));
  return canName && computer.members.some(({ role }) => role !== "helper") &&
    setting(person ? ["It belongs to ", name(person)] : "Its person has no name",
      "Every member sees the name beside the changes of this computer.",
      button("Name its person", () => choosePerson(overview, computer)));
}

function computerPage(overview, computer, all) {
  const foreign = computer.self ? [] : computer.members.filter((member) => !canManage(overview, member));
  const settings = [!computer.self && ownSetting(overview, computer), personSetting(overview, computer)].filter(Boolean);
  return [
    el("a", { href: link("devices") }, "‹ All computers"),
    el("article", { class: "card flush computer", "data-key": computer.device },
      computerHead(overview, computer, computerName(computer, all)),
      table("devices", FOLDER_COLUMNS, [
        ...computer.members.map((member) => folderRow(overview, member)),
        ...offeredTo(overview, computer).map(offerRow),
      ])),
    settings.length > 0 && el("ul", { class: "card flush settings", "data-key": `settings ${computer.device}` }, settings),
    el("p", { class: "muted remark" }, `Its ID starts with ${shortId(computer)}.`,
      foreign.length > 0 && [" Only an admin can remove it from ", name(foreign.map(({ folder }) => folder).join(", ")), "."]),
  ];
}

function kindOf(key) {
  if (key.paper) return "Your recovery paper";
  return key.owner_key ? "The owner key" : "A recovery key";
}

const keyRow = (overview, key) => ({
  key: `${key.folder} ${key.device}`,
  cells: [
    name(key.name),
    name(key.folder),
    muted(kindOf(key)),
    canManage(overview, key) && !key.owner_key && button("Revoke", () => runJob("Revoke a recovery key", "revoke", target(key)),
      { class: "small danger", "aria-label": `Revoke ${key.name}` }),
  ],
});

const titled = (title, ...children) => el("section", { class: "group" }, el("h2", {}, title), children);

function keys(overview) {
  const list = overview.peers.filter((peer) => peer.sheet && peer.role !== "none");
  const paper = paperSetting(overview);
  return (paper || list.length > 0) && titled("Recovery",
    paper && el("ul", { class: "card flush settings" }, paper),
    list.length > 0 && el("div", { class: "card flush" }, table("keys", KEY_COLUMNS, list.map((key) => keyRow(overview, key)))));
}

function former(overview) {
  const list = formerComputersOf(overview);
  return list.length > 0 && titled("Removed computers", el("ul", { class: "card former" }, list.map((computer) =>
    el("li", {}, el("strong", {}, computerName(computer, list)), " ",
      muted("is a former member of ", name(computer.members.map(({ folder }) => folder).join(", ")))))));
}

function dhtSetting({ dht_choice: choice }) {
  if (!["undecided", "no", "yes"].includes(choice)) return undefined;
  const isOn = choice === "yes";
  const turnOff = () => act("Stop syncing away from home", "dht_set", { answer: hex("no") });
  const turnOn = () => confirmAct({
    label: "Sync away from home",
    effect: "This computer then uses the BitTorrent network, which some workplaces forbid. Turn it on at your other computers too.",
    verb: "Turn it on",
  }, "dht_set", { answer: hex("yes") });
  return setting("Away from home",
    "Sync from other networks without a server (experimental). peerfs then finds your computers through BitTorrent, which some workplaces forbid.",
    button(isOn ? "On" : "Off", isOn ? turnOff : turnOn,
      { role: "switch", "aria-checked": String(isOn), "aria-label": "Sync away from home" }));
}

function awaySettings(overview) {
  const dht = dhtSetting(overview), openPort = fixButton(overview, "MAP_PORT");
  return (dht || openPort) && el("ul", { class: "card flush settings", "data-key": "away" }, dht,
    openPort && setting("Reach this computer from outside", "If it stays at home, your other computers can connect through the router.", openPort));
}

export function devicesView({ overview, route }) {
  const all = computersOf(overview);
  const chosen = all.find(({ device }) => device === route.device);
  if (chosen) return computerPage(overview, chosen, all);
  return [
    el("div", { class: "card-head" },
      el("h2", { class: "page-title" }, "Computers"),
      addComputerButton(overview, "primary") || muted("Only an admin can add and remove computers.")),
    byPerson(all).map(([person, computers]) => {
      const list = el("ul", { class: "card flush" }, computers.map((computer) => computerRow(overview, computer, all)));
      return person ? titled(name(person), list) : list;
    }),
    awaySettings(overview),
    keys(overview),
    former(overview),
    all.length > 1 && all[0].self && titled("Connections", el("div", { class: "card" }, deviceMap(all[0], all.slice(1)))),
  ];
}
