/** The routes of Shards locks. */
@NullMarked
package dev.holdfast.sidecar.http.shards;

import org.jspecify.annotations.NullMarked;
