/**
 * The rules and the status of a lock that several clusters share. Their operators speak only through the Redis nodes.
 *
 * <p>A pause reaches the other cluster in these steps:
 *
 * <ol>
 *   <li>In the cluster with {@code spec.suspend}, {@code Suspension} uses {@code NodeBars} and {@code LockBar} to run {@code
 *       bar.lua}. The script bars the lock, and adds the cluster's name to the key {@code pausing:<lock>}.
 *   <li>In the other cluster, {@code SharedSetWatch} polls that key through {@code ClusterBoard}. {@code LockNotes} starts a
 *       reconciliation, which gets the result as a {@code SharedLock}.
 *   <li>{@code AcrossClusters} says that the lock is paused elsewhere, so its Secret tells the sidecars not to campaign.
 *   <li>{@code ClusterHandover} asks the holder to release the lock in favour of the bar.
 * </ol>
 */
@NullMarked
package dev.holdfast.operator.lock.clusters;

import org.jspecify.annotations.NullMarked;
