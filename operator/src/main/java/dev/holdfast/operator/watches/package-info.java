/**
 * Detects connections to the API server that have died without a TCP reset, and tracks whether the informer caches are
 * up to date. Neither the JDK's HTTP client nor Fabric8 does that.
 */
@NullMarked
package dev.holdfast.operator.watches;

import org.jspecify.annotations.NullMarked;
