// A minimal virtual DOM, and the only module that creates DOM nodes. A string always becomes a text node, so no text is ever
// parsed as HTML. It patches only what differs from the last render, which preserves the focus and the text selection.

/**
 * @typedef {object} Properties
 * @property {string} [key] identifies an element among its siblings, if their order can change
 * @property {Record<string, string>} [style]
 * @property {(event: MouseEvent) => void} [onclick]
 */

/**
 * @typedef {{tag: string, properties: Properties & Record<string, unknown>, children: VirtualNode[]}} VirtualElement
 * @typedef {VirtualElement | string} VirtualNode
 * @typedef {VirtualNode | false | undefined} Child
 */

/** @type {WeakMap<Node, VirtualNode>} */
const virtualNodeByDomNode = new WeakMap();

/**
 * Creates a virtual element, as in hyperscript. An attribute whose value is undefined is omitted.
 * @param {string} tag @param {VirtualElement["properties"]} properties @param {...(Child | Child[])} children @returns {VirtualElement}
 */
export const h = (tag, properties, ...children) => ({ tag, properties, children: withoutEmptyChildren(children.flat()) });

/** @param {Child[]} children @returns {VirtualNode[]} */
const withoutEmptyChildren = (children) =>
  children.filter((child) => child !== undefined && child !== false).filter((child) => child !== "");

/** Renders these virtual nodes as the children of the element with this id. @param {string} id @param {Child[]} children */
export function draw(id, children) {
  const focused = document.activeElement;
  reconcileChildren(elementById(id), withoutEmptyChildren(children));
  // Restore the focus, because moving an element in the DOM blurs it.
  if (focused instanceof HTMLElement && focused !== document.activeElement) focused.focus({ preventScroll: true });
}

/** @param {string} id */
export const elementById = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {VirtualNode | undefined} child @param {number} position */
const reconciliationKey = (child, position) =>
  typeof child === "object" ? `${child.tag} ${child.properties.key ?? position}` : `${position}`;

/** @param {Element} parent @param {VirtualNode[]} children */
function reconcileChildren(parent, children) {
  const known = new Map(
    [...parent.childNodes].map((node, position) => [reconciliationKey(virtualNodeByDomNode.get(node), position), node]),
  );
  const nodes = children.map((child, position) => {
    const id = reconciliationKey(child, position);
    const node = known.get(id) ?? (typeof child === "string" ? document.createTextNode("") : document.createElement(child.tag));
    known.delete(id);
    patchNode(node, child);
    return node;
  });
  for (const unused of known.values()) unused.remove();
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** @param {Node} node @param {VirtualNode} wanted */
function patchNode(node, wanted) {
  const before = virtualNodeByDomNode.get(node);
  virtualNodeByDomNode.set(node, wanted);
  if (typeof wanted === "string") {
    if (wanted !== before) node.nodeValue = wanted;
  } else if (node instanceof HTMLElement) {
    const old = typeof before === "object" ? before.properties : {};
    const { properties } = wanted;
    for (const name in { ...old, ...properties }) {
      const value = properties[name];
      if (name === "key" || value === old[name]) continue;
      if (name === "onclick") node.onclick = properties.onclick ?? null;
      else if (name === "style") setStyle(node, old.style ?? {}, properties.style ?? {});
      else if (value === undefined) node.removeAttribute(name);
      else node.setAttribute(name, String(value));
    }
    reconcileChildren(node, wanted.children);
  }
}

/**
 * Updates inline styles property by property, because the Content-Security-Policy forbids the style attribute.
 * @param {HTMLElement} node @param {Record<string, string>} old @param {Record<string, string>} style
 */
function setStyle(node, old, style) {
  for (const name in { ...old, ...style }) {
    if (style[name] !== old[name]) node.style.setProperty(name, style[name] ?? "");
  }
}
