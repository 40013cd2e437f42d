// The fields of Kubernetes' objects that the page reads, as in the plugin's package cluster.

/**
 * @typedef {object} Metadata
 * @property {string} name
 * @property {string} namespace
 * @property {string} uid
 * @property {string} [resourceVersion]
 * @property {number} [generation]
 * @property {string} [creationTimestamp]
 * @property {string} [deletionTimestamp]
 * @property {Record<string, string>} [labels]
 * @property {Record<string, string>} [annotations]
 * @property {{kind: string}[]} [ownerReferences]
 */

/**
 * @typedef {object} Condition
 * @property {string} [type]
 * @property {string} [status]
 * @property {string} [reason]
 * @property {string} [message]
 * @property {string} [lastTransitionTime]
 * @property {number} [observedGeneration]
 */

/**
 * @typedef {object} Turn The time in which a pod holds a lock with one token.
 * @property {string} pod pod.cluster for a pod of another cluster
 * @property {string} [cluster] absent unless clusters share the lock
 * @property {number} [slot] absent if the lock has one holder. In mode Shards, it is the shard
 * @property {number} fencingToken
 * @property {string} [since]
 * @property {string} [until] absent while the pod holds the lock
 * @property {string} [ended] a word such as HandedOver. Later operators may know more words
 * @property {string} [message]
 */

/**
 * @typedef {object} LockSpec
 * @property {string} [mode]
 * @property {number} [holders]
 * @property {number} [shards]
 * @property {Record<string, string>[]} [prefer]
 * @property {string} [nodeSet]
 * @property {string} [leaseDuration]
 * @property {string} [lockDelay]
 * @property {boolean} [suspend]
 * @property {{httpGet: {path: string, port: number}}} [appHealth]
 */

/**
 * @typedef {{conditions?: Condition[], holder?: Turn, holders?: Turn[], history?: Turn[], transitions?: number}} LockStatus
 * @typedef {{name: string, candidates?: number, suspended?: boolean}} Share The part that one cluster has in a lock.
 * @typedef {{metadata: Metadata, spec: LockSpec, status?: LockStatus & {shards?: number, cluster?: string, clusters?: Share[]}}} Lock
 */

/**
 * @typedef {object} ContainerState
 * @property {{reason?: string, message?: string}} [waiting]
 * @property {{startedAt?: string}} [running]
 * @property {{exitCode?: number, finishedAt?: string}} [terminated]
 */

/**
 * @typedef {{name: string, image?: string, containerID?: string, state?: ContainerState, lastState?: ContainerState}} ContainerStatus
 * @typedef {{phase?: string, conditions?: Condition[], initContainerStatuses?: ContainerStatus[], containerStatuses?: ContainerStatus[]}} PodStatus
 * @typedef {{nodeName?: string, initContainers?: {name: string, env?: {name: string, value?: string}[]}[]}} PodSpec
 * @typedef {{metadata: Metadata, spec: PodSpec, status?: PodStatus}} Pod
 */

/**
 * @typedef {{conditions?: Condition[], quorum?: number, nodes?: {name: string, state: string, reason?: string}[]}} NodeSetStatus
 * @typedef {{metadata: Metadata, status?: NodeSetStatus}} NodeSet
 * @typedef {{involvedObject: Partial<Metadata>, reason?: string, message?: string, lastTimestamp?: string}} LockEvent
 */

export const SIDECAR = "holdfast";
export const INJECT_LABEL = "holdfast.dev/inject";

/** An absent time is before all others. @param {string | undefined} text */
export const time = (text) => (text ? Date.parse(text) : -Infinity);

/** @param {{metadata: Metadata}} object */
export const keyOf = ({ metadata }) => `${metadata.namespace}/${metadata.name}`;

/**
 * Is empty if the object has no condition of this type.
 * @param {{status?: {conditions?: Condition[]}}} object
 * @param {string} type
 * @returns {Condition}
 */
export const condition = (object, type) => object.status?.conditions?.find((each) => each.type === type) ?? {};

/**
 * The turn of a holder in another cluster. Its pod is pod.cluster, as in the history, because this cluster may have a pod of the
 * same name.
 * @param {Lock} lock @returns {Turn | undefined}
 */
export function elsewhere({ status }) {
  const holder = status?.holder;
  return holder?.cluster && holder.cluster !== status?.cluster
    ? { ...holder, pod: `${holder.pod}.${holder.cluster}` }
    : undefined;
}

/** The present turns in all clusters. The oldest operator writes only status.holder. @param {Lock} lock */
export function holders(lock) {
  const { holders: all = [], holder } = lock.status ?? {};
  return all.length > 0 ? all : holder ? [elsewhere(lock) ?? holder] : [];
}

/** @param {Lock} lock */
export const isMutex = (lock) => lock.spec.mode === "Mutex";

/** @param {Lock} lock */
export const isShards = (lock) => lock.spec.mode === "Shards";

/** It is above what the definition allows, and bounds the loops over a status that anybody may have written. */
const MOST_SHARDS = 1024;

/** The number in force. It differs from that of the spec while old pods live. @param {Lock} lock */
export const shardCount = (lock) => Math.min(Math.max(0, lock.status?.shards || lock.spec.shards || 0), MOST_SHARDS);

/** Whether the operator has proved, for the present spec, that no pod holds the lock or can take it. @param {Lock} lock */
export function isPaused(lock) {
  const proof = condition(lock, "Suspended");
  return (
    Boolean(lock.spec.suspend) && proof.status === "True" && (proof.observedGeneration ?? 0) >= (lock.metadata.generation ?? 0)
  );
}

/** @param {NodeSet} set @param {Lock} lock */
export const serves = ({ metadata }, lock) =>
  lock.spec.nodeSet
    ? metadata.name === lock.spec.nodeSet && metadata.namespace === lock.metadata.namespace
    : metadata.name === "cluster";

/** @param {Pod} pod */
export const locksOf = (pod) => [...new Set(pod.metadata.annotations?.["holdfast.dev/locks"]?.match(/[^\s,]+/g) ?? [])];

/** @param {Pod} pod */
export const sidecar = (pod) => pod.spec.initContainers?.find(({ name }) => name === SIDECAR);

/** @param {Pod} pod @returns {ContainerStatus} */
export const sidecarStatus = (pod) =>
  pod.status?.initContainerStatuses?.find(({ name }) => name === SIDECAR) ?? { name: SIDECAR };

/** @param {Pod} pod */
export const applicationStatuses = ({ status }) =>
  [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].filter(({ name }) => name !== SIDECAR);

/**
 * What the running sidecar says about a lock. It is empty if only an earlier sidecar of the pod has said something.
 * @param {Pod} pod
 * @param {Lock} lock
 * @returns {Condition}
 */
export function report(pod, lock) {
  const said = condition(pod, `holdfast.dev/${lock.metadata.name}`);
  const running = sidecarStatus(pod).state?.running;
  return running && time(said.lastTransitionTime) >= time(running.startedAt) ? said : {};
}

/** The address of a sidecar of `./holdfast local`, which kubectl cannot reach. @param {Pod} pod */
export const localUrl = (pod) => pod.metadata.annotations?.["local.holdfast.dev/url"];
