/**
 * Trims the answers of the API server while they arrive. Users write the objects that the operator reads, and each may
 * have megabytes. No such object is ever in memory as a whole.
 *
 * <p>Read {@code Kinds} first. It says what is kept of each kind, and a field that it does not name reads as absent.
 */
@NullMarked
package dev.holdfast.operator.trimming;

import org.jspecify.annotations.NullMarked;
