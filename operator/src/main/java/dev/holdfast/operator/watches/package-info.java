/**
 * Notices connections to the API server that have died without a reset, and knows whether the caches are current. Neither
 * the JDK's HTTP client nor Fabric8 does that.
 */
@NullMarked
package dev.holdfast.operator.watches;

import org.jspecify.annotations.NullMarked;
