/** Runs tasks and timers one at a time, and sends requests to the nodes in batches. */
@NullMarked
package dev.holdfast.redlock.internal.loop;

import org.jspecify.annotations.NullMarked;
