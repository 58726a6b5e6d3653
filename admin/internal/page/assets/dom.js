// Builds and updates elements. Strings always become text nodes, never markup.

/** @typedef {Node | string | false | undefined} Child */
/** @typedef {Record<string, string | number | false | undefined>} Attributes */

/** @param {Child[]} children */
const present = (children) => children.filter((child) => child !== false && child !== undefined);

/** @param {Element} element @param {Attributes} attributes @param {Child[]} children */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  }
  element.append(...present(children));
  return element;
}

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
export const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/**
 * Returns an element of index.html.
 * @template {Element} T
 * @param {string} id
 * @param {new () => T} type
 */
export function byId(id, type) {
  const element = document.getElementById(id);
  if (!(element instanceof type)) throw new Error(`index.html has no ${type.name} #${id}`);
  return element;
}

/**
 * Gives an element new content. It changes only what differs, so that focus, selected text and
 * scroll positions survive.
 * @param {string} id
 * @param {Child[]} children
 */
export const show = (id, ...children) => patchChildren(byId(id, Element), html("div", {}, ...children));

/** @param {Element} live @param {Element} next */
function patchChildren(live, next) {
  const wanted = [...next.childNodes];
  wanted.forEach((node, i) => {
    const old = live.childNodes[i];
    if (!old) live.append(node);
    else if (old.nodeName !== node.nodeName) old.replaceWith(node);
    else if (old instanceof Element && node instanceof Element) patch(old, node);
    else if (old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue;
  });
  while (live.childNodes.length > wanted.length) live.lastChild?.remove();
}

/** @param {Element} live @param {Element} next */
function patch(live, next) {
  for (const name of live.getAttributeNames()) {
    if (!next.hasAttribute(name)) live.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (live.getAttribute(name) !== value) live.setAttribute(name, value);
  }
  patchChildren(live, next);
}

/** @param {string} text */
export const note = (text) => html("p", { class: "note" }, text);

/**
 * Returns a table. A column is its heading and, after a bar, the class of its cells.
 * @param {string[]} columns
 * @param {Child[][]} rows
 */
export function table(columns, rows) {
  const parts = columns.map((column) => column.split("|"));
  const head = parts.map(([heading, kind]) => html("th", { scope: "col", class: kind }, heading));
  const body = rows.map((row) => html("tr", {}, ...row.map((cell, i) => html("td", { class: parts[i]?.[1] }, cell))));
  return html("table", {}, html("thead", {}, html("tr", {}, ...head)), html("tbody", {}, ...body));
}
