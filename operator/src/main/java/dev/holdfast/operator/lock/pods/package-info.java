/** Reads from the pods' conditions which pods hold a lock or its shards, and patches those pods. */
@NullMarked
package dev.holdfast.operator.lock.pods;

import org.jspecify.annotations.NullMarked;
