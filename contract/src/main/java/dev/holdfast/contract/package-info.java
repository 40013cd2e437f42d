/**
 * What operator and sidecar agree on. Several versions of both run side by side, so everything here may only be extended.
 *
 * <ul>
 *   <li>The operator tells a sidecar about its locks in a {@link dev.holdfast.contract.LockFile}.
 *   <li>The webhook sets {@link dev.holdfast.contract.SidecarVariables}, mounts {@link
 *       dev.holdfast.contract.SidecarFiles}, and lets the kubelet call {@link dev.holdfast.contract.ProbePaths}.
 *   <li>A sidecar tells the operator that it holds in a {@link dev.holdfast.contract.HoldReport}, and its whole state in a
 *       {@link dev.holdfast.contract.ConditionMessage}.
 *   <li>The operator asks a sidecar to hand over in a {@link dev.holdfast.contract.ResignRequest}.
 * </ul>
 *
 * <p>All types are immutable. They use only {@code java.base}, because each library costs every pod memory.
 */
@NullMarked
package dev.holdfast.contract;

import org.jspecify.annotations.NullMarked;
