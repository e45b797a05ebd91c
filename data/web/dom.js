// SPDX-License-Identifier: MIT
// Create elements, and patch the document to match new ones.

const SVG = "http://www.w3.org/2000/svg";
const HANDLERS = ["onclick", "onchange", "oninput", "ondrop"];

const isShown = (value) => value !== undefined && value !== null && value !== false;

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element[name] = value;
    else if (isShown(value)) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(Infinity).filter(isShown));
  return element;
}

// Create an element. A child is a node, a string (always text) or an array of children.
// Attributes and children that are undefined, null or false are left out.
export function el(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

export function svg(tag, attributes = {}, ...children) {
  return fill(document.createElementNS(SVG, tag), attributes, children);
}

function patchElement(old, fresh) {
  if ("fixed" in old.dataset) return;
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  if (old instanceof HTMLInputElement && old !== document.activeElement) old.value = fresh.value;
  for (const name of HANDLERS) old[name] = fresh[name];
  patchChildren(old, [...fresh.childNodes]);
}

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ""}`;

function patchChildren(parent, nodes) {
  const wanted = new Set(nodes.map(identity));
  let old = parent.firstChild;
  const dropOld = () => {
    const next = old.nextSibling;
    old.remove();
    old = next;
  };

  for (const fresh of nodes) {
    while (old && !wanted.has(identity(old))) dropOld();
    if (!old || identity(old) !== identity(fresh)) {
      parent.insertBefore(fresh, old);
      continue;
    }
    if (old.nodeType === Node.ELEMENT_NODE) patchElement(old, fresh);
    else if (old.data !== fresh.data) old.data = fresh.data;
    old = old.nextSibling;
  }
  while (old) dropOld();
}

// Give an element new children. Nodes that match are kept, and with them the focus, the selection
// and typed text. A node matches only one with the same data-key, so a button that has the focus
// never comes to act on another file. An element with data-fixed is left as it is. One with
// data-src gets its source only once it is in the document, so that it is loaded only once.
export function patch(parent, ...children) {
  patchChildren(parent, [...el("div", {}, children).childNodes]);
  for (const media of parent.querySelectorAll("[data-src]:not([src])")) media.src = media.dataset.src;
}
