/**
 * The rules and the status of a lock that several clusters share. The clusters' operators communicate only through the
 * Redis nodes.
 *
 * <p>A pause reaches the other cluster in these steps:
 *
 * <ol>
 *   <li>In the cluster with {@code spec.suspend}, {@code PauseController} uses {@code LockAdmin} and {@code PauseMarker} to run
 *       {@code bar.lua}. The script sets the lock's pause marker, and adds the cluster's name to the key
 *       {@code pausing:<lock>}.
 *   <li>In the other cluster, {@code SharedSetWatch} polls that key through {@code ClusterReportExchange}. {@code ClusterLockReporter}
 *       triggers a reconciliation, which reads the result as {@code SharedLock}.
 *   <li>{@code CrossClusterStatus} reports that another cluster has paused the lock, so the lock's Secret tells the
 *       sidecars not to campaign.
 *   <li>{@code ClusterHandover} requests that the holder release the lock in favor of the pause marker.
 * </ol>
 */
@NullMarked
package dev.holdfast.operator.lock.clusters;

import org.jspecify.annotations.NullMarked;
