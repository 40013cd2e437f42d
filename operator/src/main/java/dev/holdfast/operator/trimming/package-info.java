/**
 * Trims the API server's responses as they arrive, to limit the operator's memory. Users write the objects that the
 * operator reads, and each can be megabytes in size. No such object is ever in memory as a whole.
 *
 * <p>Read {@code TrimRules} first. It defines what is kept of each kind, and any field that it does not list reads as
 * absent.
 */
@NullMarked
package dev.holdfast.operator.trimming;

import org.jspecify.annotations.NullMarked;
