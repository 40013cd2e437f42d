/** The routes for the keys of Mutex locks, including Dapr's lock API. */
@NullMarked
package dev.holdfast.sidecar.http.keys;

import org.jspecify.annotations.NullMarked;
