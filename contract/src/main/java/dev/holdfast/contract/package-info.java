/**
 * The names and formats that the operator and the sidecar share. During an upgrade or a rollback, both run beside those
 * of the last release, so each must read what the other release writes.
 *
 * <ul>
 *   <li>The operator configures each lock of a sidecar with a {@link dev.holdfast.contract.LockFile}.
 *   <li>The webhook sets {@link dev.holdfast.contract.SidecarVariables}, mounts
 *       {@link dev.holdfast.contract.SidecarFiles}, and points the kubelet's probes at
 *       {@link dev.holdfast.contract.ProbePaths}.
 *   <li>A sidecar reports a held lock to the operator in a {@link dev.holdfast.contract.HoldReport}, and its full state
 *       in a {@link dev.holdfast.contract.ConditionMessage}.
 *   <li>The operator requests a hand-over from a sidecar with a {@link dev.holdfast.contract.ResignRequest}.
 * </ul>
 *
 * <p>All types are immutable. They depend only on {@code java.base}, because every library would add to the memory use
 * of every pod.
 */
@NullMarked
package dev.holdfast.contract;

import org.jspecify.annotations.NullMarked;
