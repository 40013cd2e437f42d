/** Blocking calls that create, inspect and administer Redis nodes, mostly for the operator. No lease needs them. */
@NullMarked
package dev.holdfast.redlock.internal.admin;

import org.jspecify.annotations.NullMarked;
