// Says what is missing from the picture, or why it is old.

/** @import { ApiError } from "./api.js" */
/** @import { Cluster } from "./cluster.js" */
import { FORBIDDEN } from "./api.js";
import { isNamespace } from "./choices.js";
import { moment } from "./words.js";

/** Whether a watch is broken. A refusal only leaves a part out. @param {Cluster} cluster */
export const isOld = (cluster) => [...cluster.problems.values()].some(({ code }) => code !== FORBIDDEN);

/** @param {Cluster} cluster */
export function notes(cluster) {
  const { namespace, problems, operatorAwaySince } = cluster;
  if (namespace && !isNamespace(namespace))
    return [`"${namespace}" is no name of a namespace. Use lower-case letters, digits and "-".`];
  if (problems.get("locks")?.code === FORBIDDEN && !cluster.locks) {
    return namespace
      ? [`You may not list the locks of namespace ${namespace}. Enter another namespace above, or ask for the role view.`]
      : ["You may not list the locks of all namespaces. Enter one namespace above."];
  }
  const lines = new Set([...problems].map(([what, error]) => explain(cluster, what, error)));
  if (operatorAwaySince) {
    lines.add(
      `The operator has been away since ${moment(operatorAwaySince)}. Locks still move between running pods, but this page does not show that. Run kubectl holdfast check.`,
    );
  }
  return [...lines];
}

/** @param {Cluster} cluster @param {"locks" | "pods" | "Events"} what @param {ApiError} error */
function explain(cluster, what, { code, message }) {
  if (code === 0)
    return "This picture is old: the command that serves the page does not answer. If it has ended, start it again.";
  if (code === 401) return "This picture is old: your login has expired. Log in again, and start kubectl holdfast ui again.";
  if (code !== FORBIDDEN) return `This picture is old, and the page tries again: ${message}`;
  if (what === "Events") return "You may not list Events here, so some locks show only their present holders.";
  if (cluster[what]) return `You may not watch ${what} here, so they change late or not at all.`;
  return "You may not list pods here, so the page cannot say why a pod does not hold its lock.";
}
