/** The requests and replies of a Redis node, and the rules that judge them. */
@NullMarked
package dev.holdfast.redlock.internal.protocol;

import org.jspecify.annotations.NullMarked;
