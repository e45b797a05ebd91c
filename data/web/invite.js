// SPDX-License-Identifier: MIT
// Add a computer to folders, with a code, an invitation or an offer. A rented server also needs its address.

import { errorsOf } from "./actions.js";
import { call } from "./api.js";
import { administered, ownFolders, personField } from "./computers.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { invitationView } from "./invitation.js";
import { hex } from "./paths.js";
import { jobView, runJob, startJob, stateOf } from "./questions.js";
import { redraw } from "./store.js";
import { button, failure, field, form, muted, name } from "./widgets.js";

// Pairing makes the user's own computer an admin. An invitation makes it a writer.
const KINDS = {
  own: { title: "My own computer", meaning: "It can take over if this one is lost." },
  writer: { title: "Somebody else's", meaning: "It reads and changes files.", role: "writer" },
  reader: { title: "Somebody else's, read-only", meaning: "It only reads files.", role: "reader" },
  helper: { title: "A rented server", meaning: "It stores and passes on encrypted data, and cannot read it.", role: "helper" },
};

// Why a folder starts left out for the user's own computer.
const LEFT_OUT = { other_people: "(has other people)", shared_computer: "(created on another computer)" };

// Show a checkbox for each folder. They are made anew when key changes.
function folderChoices(folders, chosen, key, remarks = {}) {
  const toggle = (folder) => ({ target }) => {
    if (target.checked) chosen.add(folder);
    else chosen.delete(folder);
    redraw();
  };
  return el("fieldset", { "data-key": key }, el("legend", {}, "Which folders should it get?"), folders.map((folder) =>
    el("label", { class: "choice" },
      el("input", { type: "checkbox", name: "folder", value: folder, checked: chosen.has(folder), onchange: toggle(folder) }),
      name(folder), remarks[folder] && muted(" ", remarks[folder]))));
}

const isOffered = (folder, { device }) => folder.offers_sent?.some((offer) => offer.device === device);

export const offeredTo = (overview, computer) => overview.folders.filter((folder) => isOffered(folder, computer));

// Make the button that offers further folders to a computer. That needs no code.
export function offerButton(overview, computer) {
  const folders = administered({ folders: ownFolders(overview) })
    .filter((folder) => !isOffered(folder, computer) && !computer.members.some((member) => member.folder === folder.name))
    .map((folder) => folder.name);
  function open() {
    const title = ["Share folders with ", name(computer.name)], chosen = new Set();
    const offer = () => runJob(`Share folders with ${computer.name}`, "offer", { device: hex(computer.device), folder: [...chosen].map(hex) });
    openDialog(title, () => [
      folderChoices(folders, chosen, "folders"),
      el("p", { class: "muted" }, "It gets an invitation, which waits until it is accepted there."),
      el("div", { class: "buttons end" }, button("Send the invitation", offer, { class: "primary", disabled: !chosen.size })),
    ]);
  }
  // A revocation in any folder ends all offers to a computer.
  const wasRemoved = overview.peers.some((peer) => peer.device === computer.device && peer.role === "none" && !peer.left);
  return !computer.self && !wasRemoved && folders.length > 0 &&
    button("Share a folder", open, { class: "small", "aria-label": `Share a folder with ${computer.name}` });
}

// about is the folder that needs another computer, if there is one.
export function openInvite(overview, about) {
  const folders = administered({ folders: ownFolders(overview) }).map((folder) => folder.name);
  const remarks = Object.fromEntries(administered({ folders: ownFolders(overview) }).map((folder) => [folder.name, LEFT_OUT[folder.for_own_computer]]));
  let kind, chosen, result, started, person = "";
  // Another person's computer gets several folders only with a click on each.
  const getsOwnFolders = () => kind === "own" || kind === "helper";

  function choose(value) {
    const single = folders.length === 1 ? folders[0] : about?.name;
    kind = value;
    chosen = new Set(folders.filter((folder) => (getsOwnFolders() && !remarks[folder]) || folder === single));
    redraw();
  }
  const selected = () => [...chosen].map(hex);
  const terms = () => ({ folder: selected(), ...kind === "own" ? { own: true } : { role: hex(KINDS[kind].role) },
    ...getsOwnFolders() ? {} : { person: hex(person.trim()) } });
  function start(operation) {
    started = startJob("Add a computer", operation, terms());
    redraw();
  }
  async function create() {
    // Another person's invitation may come after questions, and be for a new folder.
    if (!getsOwnFolders()) return start("invite");
    started = undefined;
    result = await call("invite", terms());
    return redraw();
  }
  // The server cannot reach a computer behind a router, so this one must know where to find it.
  async function addServer({ address }) {
    result = chosen.size ? await call("address_add", { address: hex(address.trim()) }) : { error: "choose a folder" };
    return errorsOf(result) ? redraw() : create();
  }
  function oninput({ target }) {
    person = target.value;
  }
  const choice = ([value, { title, meaning }]) => el("label", { class: "choice" },
    el("input", { type: "radio", name: "kind", value, checked: value === kind, onchange: () => choose(value) }),
    el("span", { class: "stacked" }, el("strong", {}, title), muted(meaning)));

  openDialog("Add a computer", () => {
    if (result && !errorsOf(result)) {
      return invitationView({ folders: [...chosen], text: result.output[0], qr: result.qr }, result.errors, kind === "helper");
    }
    if (started && !stateOf(started).hasFailed) return jobView(started);
    const disabled = !chosen?.size;
    const choices = [
      started && jobView(started),
      el("fieldset", {}, el("legend", {}, "Whose computer is it?"), Object.entries(KINDS).map(choice)),
      kind && !getsOwnFolders() && personField(overview, "That person's name (optional)", { value: person, oninput }),
      kind && folderChoices(folders, chosen, kind, getsOwnFolders() ? remarks : {}),
      result && errorsOf(result).map(failure),
    ];
    if (kind === "helper") {
      return [choices, form("Create invitation", addServer,
        field("Its name or address", { name: "address", placeholder: "vps.example.org" }),
        muted("The server must run peerfs, and accept connections on TCP port 27182."))];
    }
    return [
      choices,
      el("p", {}, muted("A code works on this network. An invitation can be sent in a message",
        kind === "own" ? ", but the computer can then take over only after you make it an admin." : ".")),
      el("div", { class: "buttons end" },
        button("Create invitation", create, { disabled }),
        button("Show a code", () => start("pair"), { class: "primary", disabled })),
    ];
  });
}
