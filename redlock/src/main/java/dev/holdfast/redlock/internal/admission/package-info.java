/** Decides which nodes may vote, and which servers make up a set of external nodes. */
@NullMarked
package dev.holdfast.redlock.internal.admission;

import org.jspecify.annotations.NullMarked;
