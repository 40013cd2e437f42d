// What the page knows about one namespace, or about all.
//
// It has only two watches, because a browser opens six connections to one address for all its tabs together. It reads the
// rest when a lock changes, and every 15 seconds.

/** @import { Api, Resource } from "./api.js" */
/** @import { Lock, LockEvent, Metadata, NodeSet, Pod } from "./objects.js" */
import { ApiError, FORBIDDEN } from "./api.js";
import { INJECT_LABEL, isMutex, time } from "./objects.js";
import { hasHistory } from "./turns.js";

const HOLDFAST = "apis/holdfast.dev/v1alpha1";
const BETWEEN_READS = 15_000;
/** The operator records an Event just before it changes a lock. */
const AFTER_A_CHANGE = 1000;
const OPERATOR_IS_AWAY = 30_000;

export class Cluster {
  /** Absent until the first list. @type {Map<string, Lock> | undefined} */
  locks;
  /** @type {Map<string, Pod> | undefined} */
  pods;
  /** @type {NodeSet[]} */
  nodeSets = [];
  /** @type {LockEvent[]} */
  events = [];
  /** The last sign of life of an operator that is away. @type {number | undefined} */
  operatorAwaySince;
  /** @type {Map<"locks" | "pods" | "Events", ApiError>} */
  problems = new Map();

  #api;
  #changed;
  #running = new AbortController();
  #nextRead = { at: Infinity, timer: 0 };
  #isReading = false;
  /** Each refusal is a line in the cluster's audit log, so the page asks once. @type {Set<string>} */
  #forbidden = new Set();

  /** @param {Api} api @param {string} namespace empty for all @param {() => void} changed */
  constructor(api, namespace, changed) {
    this.#api = api;
    this.namespace = namespace;
    this.#changed = changed;
  }

  /** Whether both lists have an answer. Locks without their pods would seem faulty. */
  get isLoaded() {
    return this.locks !== undefined && (this.pods !== undefined || this.problems.has("pods"));
  }

  start() {
    this.stop();
    this.#running = new AbortController();
    this.#follow("locks", { path: this.#path(HOLDFAST, "distributedlocks") }, (/** @type {Map<string, Lock>} */ locks) => {
      this.#readWithin(this.locks ? AFTER_A_CHANGE : 0);
      this.locks = locks;
    });
    const query = { labelSelector: `${INJECT_LABEL}=true` };
    this.#follow("pods", { path: this.#path("api/v1", "pods"), query }, (/** @type {Map<string, Pod>} */ pods) => {
      this.pods = pods;
    });
  }

  /** Closes all connections, and keeps what it knows. */
  stop() {
    this.#running.abort();
    clearTimeout(this.#nextRead.timer);
    this.#nextRead.at = Infinity;
  }

  /** @param {string} group @param {string} kind */
  #path(group, kind) {
    return this.namespace ? `${group}/namespaces/${encodeURIComponent(this.namespace)}/${kind}` : `${group}/${kind}`;
  }

  /**
   * @template {{metadata: Metadata}} T
   * @param {"locks" | "pods"} what @param {Resource} resource @param {(objects: Map<string, T>) => void} keep
   */
  #follow(what, resource, keep) {
    /** @param {Map<string, T>} objects */
    const changed = (objects) => {
      keep(objects);
      this.#changed();
    };
    void this.#api.follow(resource, this.#running.signal, changed, (error) => {
      if (error) this.problems.set(what, error);
      else this.problems.delete(what);
      this.#changed();
    });
  }

  /** @param {number} delay */
  #readWithin(delay) {
    if (this.#running.signal.aborted || this.#nextRead.at <= Date.now() + delay) return;
    clearTimeout(this.#nextRead.timer);
    this.#nextRead = { at: Date.now() + delay, timer: window.setTimeout(() => this.#read(), delay) };
  }

  async #read() {
    this.#nextRead.at = Infinity;
    if (this.#isReading) return this.#readWithin(AFTER_A_CHANGE);
    this.#isReading = true;
    // After a failure, the last answer stays. The watches report a server that is gone.
    await Promise.allSettled([this.#readNodeSets(), this.#readEvents(), this.#readLease()]);
    this.#isReading = false;
    this.#changed();
    this.#readWithin(BETWEEN_READS);
  }

  /** The cluster's Redis is in the operator's namespace, which many people may not read. */
  async #readNodeSets() {
    const all = await this.#list({ path: `${HOLDFAST}/redisnodesets` });
    this.nodeSets = all ?? (await this.#list({ path: this.#path(HOLDFAST, "redisnodesets") })) ?? [];
  }

  async #readEvents() {
    const locks = [...(this.locks?.values() ?? [])];
    if (!locks.some((lock) => !isMutex(lock) && lock.status?.transitions && !hasHistory(lock))) {
      this.problems.delete("Events");
      return;
    }
    const events = await this.#list({
      path: this.#path("api/v1", "events"),
      query: { fieldSelector: "involvedObject.kind=DistributedLock" },
    });
    if (!events) this.problems.set("Events", new ApiError(FORBIDDEN, "forbidden"));
    this.events = events ?? [];
  }

  async #readLease() {
    /** @type {{spec?: {renewTime?: string}}[] | undefined} */
    const leases = await this.#list({
      path: "apis/coordination.k8s.io/v1/leases",
      query: { fieldSelector: "metadata.name=holdfast-operator" },
    });
    const renewed = Math.max(...(leases ?? []).map((lease) => time(lease.spec?.renewTime)));
    this.operatorAwaySince = Number.isFinite(renewed) && this.#api.now() - renewed > OPERATOR_IS_AWAY ? renewed : undefined;
  }

  /** @template T @param {Resource} resource @returns {Promise<T[] | undefined>} nothing if the person may not read it */
  async #list(resource) {
    if (this.#forbidden.has(resource.path)) return undefined;
    try {
      return (await this.#api.list(resource, this.#running.signal)).items;
    } catch (error) {
      if (ApiError.of(error).code !== FORBIDDEN) throw error;
      this.#forbidden.add(resource.path);
      return undefined;
    }
  }
}
