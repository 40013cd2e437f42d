// Why a pod does or does not hold a lock. This is rules/pod.go of the plugin; testdata/examples.json tests both.

/** @import { ContainerStatus, Lock, Pod } from "./objects.js" */
import {
  applicationStatuses,
  condition,
  elsewhere,
  holders,
  INJECT_LABEL,
  isMutex,
  isShards,
  report,
  SIDECAR,
  sidecar,
  sidecarStatus,
  time,
} from "./objects.js";
import { prefers, rank } from "./prefer.js";
import { shardsOf, shardsText } from "./shards.js";
import { isBlind, isSuspended } from "./sharing.js";
import { ago, withDetail } from "./words.js";

/**
 * @typedef {"holds" | "ready" | "waits" | "paused" | "starts" | "cannot" | "off" | "ended"} State
 * @typedef {{why: string, next?: string}} Reason `next` is the command that helps, if there is one.
 * @typedef {Reason & {state: State, needsPerson?: boolean, canTakeOver?: boolean}} Finding
 * @typedef {Finding & {pod: string, shards?: number[], rank?: number}} Verdict
 * @typedef {{lock: Lock, pod: Pod, now: number}} Judged
 */

/** How long a new pod, sidecar or lock may need without a fault. */
export const TIME_TO_START = 60_000;
/** How long the operator may need to show a new holder. */
export const TIME_TO_SHOW = 10_000;
/** How long a running sidecar may need for its first report. */
const TIME_TO_REPORT = 20_000;

const NO_WORKER = "all its workers have ended or are silent";
const MORE_CPU = "set the annotation holdfast.dev/sidecar-cpu-request to 100m or more, and raise any CPU limit";

/** @param {Lock} lock @param {Pod} pod @param {number} now @returns {Verdict} */
export function judge(lock, pod, now) {
  const shards = isShards(lock) ? shardsOf(lock, pod.metadata.name) : [];
  return {
    pod: pod.metadata.name,
    ...find({ lock, pod, now }),
    shards: shards.length > 0 ? shards : undefined,
    rank: prefers(lock) ? rank(lock, pod) : undefined,
  };
}

/** @param {Judged} judged @returns {Finding} */
function find(judged) {
  const { lock, pod } = judged;
  if (pod.status?.phase === "Succeeded" || pod.status?.phase === "Failed") return { state: "ended", why: "the pod has ended" };
  // A sidecar may acquire a lock before the kubelet shows that it runs.
  const turn = holders(lock).find((each) => each.pod === pod.metadata.name);
  if (turn && !elsewhere(lock) && condition(pod, `holdfast.dev/${lock.metadata.name}`).status === "True")
    return holds(judged, turn.since);
  if (pod.metadata.deletionTimestamp) return { state: "ended", why: "the pod is being deleted" };
  return (
    leftOut(judged) ??
    withoutSidecar(judged) ??
    contradicted(judged) ??
    (isMutex(lock) ? unlessStuck(pod, ofKeys(lock)) : reported(judged))
  );
}

/** @param {Lock} lock @returns {Finding} */
const ofKeys = (lock) =>
  condition(lock, "Ready").reason === "NodeSetReplaced"
    ? { state: "waits", why: "the lock's Redis nodes were replaced, so it may get no keys" }
    : { state: "ready", why: "acquires keys on demand" };

/** Is about pods that lack the label or the sidecar. @param {Judged} judged @returns {Finding | undefined} */
function leftOut({ lock, pod }) {
  const { name, labels } = pod.metadata;
  const label = labels?.[INJECT_LABEL];
  if (label === "true" && sidecar(pod)) return undefined;
  if (label === "true")
    return cannot({
      why: "the pod has no sidecar, because the webhook did not add one",
      next: kubectl(pod, `delete pod ${name}`),
    });
  if (sidecar(pod) && report(pod, lock).type) {
    // A sidecar reads the label only at its start.
    return cannot({
      why: "the pod has lost its label, so the operator does not see whether it holds the lock",
      next: kubectl(pod, `label --overwrite pod ${name} ${INJECT_LABEL}=true`),
    });
  }
  if (sidecar(pod)) return { state: "off", why: "it takes no lock, because it is a copy without the label holdfast.dev/inject" };
  if (label === "false") return { state: "off", why: "it takes no lock, because its label holdfast.dev/inject is false" };
  return cannot({ why: 'the pod has no sidecar, because its template lacks the label holdfast.dev/inject: "true"' });
}

/** Is about pods whose sidecar does not run. @param {Judged} judged @returns {Finding | undefined} */
function withoutSidecar(judged) {
  const { pod } = judged;
  const status = sidecarStatus(pod);
  if (!pod.spec.nodeName)
    return notYet(judged, withDetail("the pod has no machine", condition(pod, "PodScheduled").message), describe(pod));
  const fault = lostMachine(pod) ?? failure(pod, status, "its sidecar");
  if (fault) return cannot(fault);
  const ended = status.state?.terminated;
  if (ended) return cannot({ why: `its sidecar has ended with code ${ended.exitCode ?? 0}`, next: logs(pod, SIDECAR) });
  return status.state?.running ? undefined : notYet(judged, "its sidecar has not started", describe(pod));
}

/** The operator names such pods as in "...: a, b and 3 more; ...". @param {Judged} judged @returns {Finding | undefined} */
function contradicted({ lock, pod }) {
  const { reason, message = "" } = condition(lock, "Degraded");
  const names = /: (.*?)(?:;| and |$)/.exec(message)?.[1]?.split(", ") ?? [];
  if (reason !== "PodNotReporting" || !names.includes(pod.metadata.name)) return undefined;
  return cannot({
    why: "Redis contradicts its last report; restart the pod",
    next: kubectl(pod, `delete pod ${pod.metadata.name}`),
  });
}

/** Reads the condition that a running sidecar has written. @param {Judged} judged @returns {Finding} */
function reported(judged) {
  const { lock, pod, now } = judged;
  const { type, status, reason, message = "", lastTransitionTime } = report(pod, lock);
  const next = logs(pod, SIDECAR);
  if (!type) {
    return now - time(sidecarStatus(pod).state?.running?.startedAt) < TIME_TO_REPORT
      ? { state: "starts", why: "its sidecar has not reported yet" }
      : cannot({ why: `its sidecar does not report, and may not reach the API server; if it lacks CPU, ${MORE_CPU}`, next });
  }
  const token = status === "True" ? /fencing token (\d+)/.exec(message)?.[1] : undefined;
  if (reason === "Superseded" || Number(token) < (elsewhere(lock)?.fencingToken ?? 0))
    return cannot({ why: "another pod has taken the lock, and its sidecar has not reported since", next });
  if (status === "True") {
    if (now - time(lastTransitionTime) < TIME_TO_SHOW) return holds(judged, lastTransitionTime);
    const why = withDetail(`${isShards(lock) ? "shards " : ""}by its own report, which the lock's status does not show`, message);
    return { state: "holds", why, next: `kubectl holdfast check -n ${pod.metadata.namespace}`, needsPerson: true };
  }
  const shortage = lackOfCpu(lock, pod);
  if (shortage) return unlessStuck(pod, cannot(shortage));
  const { cause, text } = causeOf(reason, message);
  if (isShards(lock) && (reason === "Campaigning" || (reason === "NotHeld" && cause !== "stopping"))) return withoutShard(judged);
  // An older sidecar campaigns during a pause, and the nodes refuse it.
  if (isSuspended(lock) && (reason === "Suspended" || reason === "Campaigning"))
    return unlessStuck(pod, { state: "paused", why: "the lock is paused" });
  if (reason === "Suspended" && isBlind(lock)) return { state: "paused", why: "another cluster may pause the lock" };
  if (reason === "Suspended") return { state: "paused", why: "its sidecar has not seen the end of the pause yet", next };
  if (lacksWorker(lock, pod))
    return unlessStuck(pod, cannot({ why: NO_WORKER, next: kubectl(pod, `logs ${pod.metadata.name}`) }));
  if (reason === "Campaigning") return unlessStuck(pod, campaigns(pod));
  if (reason === "NoQuorum") return notYet(judged, message, next);
  if (cause === "stopping") return { state: "ended", why: "its sidecar stops" };
  if (cause === "earlier-lock") return { state: "waits", why: "it waits for an earlier lock of its list" };
  if (cause === "unhealthy") return unhealthy(judged);
  return notYet(judged, withDetail(reason, text), next);
}

/** Sidecars up to 0.0.4 write these words in place of a code. */
const RELEASED_WORDS = { unhealthy: "not healthy", "earlier-lock": "an earlier lock", "not-polling": "not ask" };

/**
 * Splits a condition's message into the code of CandidateReport in the contract, and the text for people.
 * @param {string | undefined} reason @param {string} message @returns {{cause?: string, text: string}}
 */
function causeOf(reason, message) {
  if (reason !== "NotHeld") return { text: message };
  const code = /(?:^|[,;] )([a-z-]+)(?:: |$)/.exec(message)?.[1];
  if (code) return { cause: code, text: message.replace(`${code}: `, "") };
  return { cause: Object.entries(RELEASED_WORDS).find(([, words]) => message.includes(words))?.[0], text: message };
}

/** Reads the condition of a pod that has no shard. @param {Judged} judged @returns {Finding} */
function withoutShard(judged) {
  const { lock, pod } = judged;
  const { reason, message = "" } = report(pod, lock);
  if (reason === "Campaigning") return unlessStuck(pod, { state: "ready", why: "takes part, and has no shard" });
  const { cause, text } = causeOf(reason, message);
  if (cause !== "not-polling") return notYet(judged, text, logs(pod, SIDECAR));
  const why = `its application does not ask for shards with GET /v1/locks/${lock.metadata.name}`;
  return unlessStuck(pod, notYet(judged, why, kubectl(pod, `logs ${pod.metadata.name}`)));
}

/** @param {Pod} pod @returns {Finding} */
function campaigns(pod) {
  const startsWhenHeld = sidecar(pod)?.env?.find(({ name }) => name === "HOLDFAST_START")?.value === "WhenHeld";
  return startsWhenHeld && !applicationStatuses(pod).some(({ name, containerID }) => containerID && name !== "holdfast-wait")
    ? { state: "waits", why: "its containers start when it holds the lock", canTakeOver: true }
    : { state: "ready", why: "can take over", canTakeOver: true };
}

/** @param {Judged} judged @param {string | undefined} since @returns {Finding} */
function holds({ lock, pod, now }, since) {
  const held = isShards(lock) ? shardsText(shardsOf(lock, pod.metadata.name)) : `for ${ago(since, now)}`;
  // The time of a deletion is the end of the grace period.
  const end = pod.metadata.deletionTimestamp;
  let fault = lostMachine(pod);
  if (!fault && end) {
    if (now - time(end) >= TIME_TO_START) fault = { why: `the pod should have ended ${ago(end, now)} ago`, next: describe(pod) };
    else if (!lacksWorker(lock, pod)) return { state: "holds", why: `${held}, until the deleted pod has ended` };
  }
  fault ??= stuck(pod) ?? lackOfCpu(lock, pod);
  if (!fault && lacksWorker(lock, pod)) {
    const why = `${NO_WORKER}, and no other pod takes over; read its log, then delete the pod`;
    fault = { why, next: kubectl(pod, `logs ${pod.metadata.name}`) };
  }
  return fault
    ? { state: "holds", why: `${held}, but ${fault.why}`, next: fault.next, needsPerson: true }
    : { state: "holds", why: held };
}

/** @param {Judged} judged */
function unhealthy(judged) {
  const { lock, pod } = judged;
  const check = lock.spec.appHealth?.httpGet;
  return unlessStuck(
    pod,
    check
      ? notYet(
          judged,
          `its application does not answer GET :${check.port}${check.path}`,
          kubectl(pod, `logs ${pod.metadata.name}`),
        )
      : notYet(judged, "its application does not run", describe(pod)),
  );
}

/** The words are those of NoWorkerMark in the contract. @param {Lock} lock @param {Pod} pod */
const lacksWorker = (lock, pod) => (report(pod, lock).message ?? "").includes("without a worker, ");

/** The words are those of CpuMark in the contract. @param {Lock} lock @param {Pod} pod @returns {Reason | undefined} */
function lackOfCpu(lock, pod) {
  if (!report(pod, lock).message?.includes("short of CPU, ")) return undefined;
  return { why: `its sidecar lacks CPU; ${MORE_CPU}`, next: logs(pod, SIDECAR) };
}

/** A failing pod still campaigns. It would do no work with the lock. @param {Pod} pod @param {Finding} finding */
function unlessStuck(pod, finding) {
  const fault = stuck(pod);
  return fault ? cannot(fault) : finding;
}

/** Describes the first container of the application that fails. @param {Pod} pod @returns {Reason | undefined} */
function stuck(pod) {
  for (const container of applicationStatuses(pod)) {
    // The sidecar blocks it until the pod holds its locks. The kubelet names the empty variable.
    if (container.state?.waiting?.message?.includes("HOLDFAST_MAY_START")) continue;
    const subject = `its container ${container.name}`;
    const fault = failure(pod, container, subject);
    const code = container.state?.terminated?.exitCode;
    if (fault) return fault;
    if (code) return { why: `${subject} has ended with code ${code}`, next: logs(pod, container.name) };
  }
  return undefined;
}

/**
 * Describes a container that the kubelet has tried to start in vain.
 * @param {Pod} pod @param {ContainerStatus} container @param {string} subject @returns {Reason | undefined}
 */
function failure(pod, container, subject) {
  const { reason = "", message } = container.state?.waiting ?? {};
  if (["", "ContainerCreating", "PodInitializing"].includes(reason)) return undefined;
  if (["ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"].includes(reason)) {
    return { why: `the image ${container.image} cannot be pulled`, next: describe(pod) };
  }
  if (reason === "CrashLoopBackOff") {
    const isPortInUse = container.name === "holdfast" && container.lastState?.terminated?.exitCode === 3;
    return {
      why: isPortInUse ? "a port of its sidecar is in use" : `${subject} keeps ending`,
      next: `${logs(pod, container.name)} --previous`,
    };
  }
  return { why: `${subject} cannot start: ${withDetail(reason, message)}`, next: describe(pod) };
}

/** Recognizes the node controller's mark. A kubelet always gives a reason. @param {Pod} pod @returns {Reason | undefined} */
function lostMachine(pod) {
  const ready = condition(pod, "Ready");
  if (ready.status !== "False" || ready.reason || condition(pod, "ContainersReady").status !== "True") return undefined;
  return { why: `its machine ${pod.spec.nodeName} does not answer`, next: `kubectl describe node ${pod.spec.nodeName}` };
}

/**
 * Is a fault only in a pod that has had the time to start.
 * @param {Judged} judged @param {string} why @param {string} next @returns {Finding}
 */
const notYet = ({ pod, now }, why, next) =>
  now - time(pod.metadata.creationTimestamp) < TIME_TO_START ? { state: "starts", why } : cannot({ why, next });

/** @param {Reason} reason @returns {Finding} */
const cannot = (reason) => ({ state: "cannot", ...reason, needsPerson: true });

/** @param {Pod} pod */
const describe = (pod) => kubectl(pod, `describe pod ${pod.metadata.name}`);

/** @param {Pod} pod @param {string} container */
const logs = (pod, container) => kubectl(pod, `logs ${pod.metadata.name} -c ${container}`);

/** @param {Pod} pod @param {string} words */
const kubectl = (pod, words) => `kubectl -n ${pod.metadata.namespace} ${words}`;
