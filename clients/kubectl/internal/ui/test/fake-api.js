// Serves lists and watches of made-up objects, as the API server would.

/** @import { IncomingMessage, ServerResponse } from "node:http" */
/** @import { AddressInfo } from "node:net" */
/** @import { Json } from "./browser.js" */
import { once } from "node:events";
import { createServer } from "node:http";

export class FakeApi {
  /** @type {Set<{kind: string, namespace: string | undefined, response: ServerResponse}>} */
  watches = new Set();
  /** Such as "list pods", and "watch pods 17" with the version. @type {string[]} */
  requests = [];
  /** @type {(kind: string, namespace: string | undefined) => boolean} */
  allows = () => true;
  /** By how many milliseconds the server's clock is ahead. */
  skew = 0;
  /** Whether the server sends nothing, and keeps its connections open. */
  hangs = false;
  version = 0;
  url = "";

  /** @type {Map<string, Json>} */
  #objects = new Map();
  /** @type {{type: string, object: Json}[]} */
  #changes = [];
  #server = createServer((request, response) => this.#answer(request, response));

  async start() {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    this.url = `http://127.0.0.1:${/** @type {AddressInfo} */ (this.#server.address()).port}/`;
    return this;
  }

  stop() {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** @param {Json[]} objects */
  put(objects) {
    for (const object of objects) this.#change(this.#objects.has(object.metadata.uid) ? "MODIFIED" : "ADDED", object);
  }

  /** @param {Json} object */
  delete(object) {
    this.#change("DELETED", object);
  }

  /** Ends all watches, after this last event if there is one. @param {object} [last] */
  endWatches(last) {
    for (const { response } of this.watches) response.end(last && `${JSON.stringify(last)}\n`);
    this.watches.clear();
  }

  /** @param {string} type @param {Json} changed */
  #change(type, changed) {
    const object = { ...changed, metadata: { ...changed.metadata, resourceVersion: `${++this.version}` } };
    if (type === "DELETED") this.#objects.delete(object.metadata.uid);
    else this.#objects.set(object.metadata.uid, object);
    this.#changes.push({ type, object });
    if (!this.hangs) for (const watch of this.watches) send(watch, { type, object });
  }

  /** @param {IncomingMessage} request @param {ServerResponse} response */
  #answer(request, response) {
    const { pathname, searchParams } = new URL(request.url ?? "", this.url);
    const [, namespace, kind] = /(?:\/namespaces\/([^/]+))?\/([^/]*)$/.exec(pathname) ?? [];
    const isWatch = searchParams.has("watch");
    const version = Number(searchParams.get("resourceVersion"));
    this.requests.push(isWatch ? `watch ${kind} ${version}` : `list ${kind}`);
    if (this.hangs) return;
    const isAllowed = this.allows(kind, namespace);
    response.writeHead(isAllowed ? 200 : 403, {
      "Content-Type": "application/json",
      Date: new Date(Date.now() + this.skew).toUTCString(),
    });
    const watch = { kind, namespace, response };
    if (!isAllowed) {
      response.end(JSON.stringify({ kind: "Status", code: 403, message: `${kind} is forbidden` }));
    } else if (isWatch) {
      response.flushHeaders();
      this.watches.add(watch);
      const end = () => !this.hangs && this.watches.delete(watch) && response.end();
      setTimeout(end, 1000 * Number(searchParams.get("timeoutSeconds"))).unref();
      response.on("close", () => this.watches.delete(watch));
      for (const change of this.#changes.slice(version)) send(watch, change);
    } else {
      const items = [...this.#objects.values()].filter((object) => isIn(watch, object));
      response.end(JSON.stringify({ metadata: { resourceVersion: `${this.version}` }, items }));
    }
  }
}

/** @param {{kind: string, namespace: string | undefined}} list @param {Json} object */
const isIn = ({ kind, namespace }, object) =>
  `${object.kind.toLowerCase()}s` === kind && (!namespace || object.metadata.namespace === namespace);

/** @param {{kind: string, namespace: string | undefined, response: ServerResponse}} watch @param {{type: string, object: Json}} change */
function send(watch, change) {
  if (!isIn(watch, change.object)) return;
  // A line may arrive in parts.
  const line = `${JSON.stringify(change)}\n`;
  watch.response.write(line.slice(0, 20));
  watch.response.write(line.slice(20));
}
