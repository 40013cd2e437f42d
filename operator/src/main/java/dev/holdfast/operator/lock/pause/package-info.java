/** Pauses and resumes a lock on its Redis nodes. */
@NullMarked
package dev.holdfast.operator.lock.pause;

import org.jspecify.annotations.NullMarked;
