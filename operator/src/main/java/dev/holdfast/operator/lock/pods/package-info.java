/** Who holds a lock or its shards, as its pods report it, and the operator's writes to those pods. */
@NullMarked
package dev.holdfast.operator.lock.pods;

import org.jspecify.annotations.NullMarked;
