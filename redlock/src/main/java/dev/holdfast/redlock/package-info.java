/**
 * Distributed locks on Redis, using Redlock with fencing tokens and with lease expiry that contenders time on their own
 * clocks. Open a {@link dev.holdfast.redlock.redis.NodeSet}, and use the resulting {@link dev.holdfast.redlock.Redlock}
 * to acquire a {@link dev.holdfast.redlock.Lease}.
 *
 * <p><b>Guarantee.</b> A lock has a slot for each holder that it allows, usually one. At most one lease of a slot is
 * held while clocks run at about the same rate and a majority of nodes keeps what it acknowledged. Under these
 * conditions, every acquisition of a slot also has a larger fencing token than all earlier ones.
 *
 * <p><b>Non-guarantee.</b> An application that was paused may still write after its lease has ended. Only a resource
 * that checks fencing tokens is safe from that.
 *
 * <p><b>Internal names.</b> The packages below {@code internal}, and public methods that this documentation does not
 * show, are for Holdfast's sidecar and operator. Do not use them.
 */
@NullMarked
package dev.holdfast.redlock;

import org.jspecify.annotations.NullMarked;
