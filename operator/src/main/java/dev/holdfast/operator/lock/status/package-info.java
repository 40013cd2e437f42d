/** Builds and writes a lock's status: its holders, conditions and history. */
@NullMarked
package dev.holdfast.operator.lock.status;

import org.jspecify.annotations.NullMarked;
