/** Saves leases in a file for the next process. */
@NullMarked
package dev.holdfast.redlock.internal.store;

import org.jspecify.annotations.NullMarked;
