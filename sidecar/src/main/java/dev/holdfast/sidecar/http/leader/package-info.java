/** The routes of Leader locks, and the polls that the workers of one process share. */
@NullMarked
package dev.holdfast.sidecar.http.leader;

import org.jspecify.annotations.NullMarked;
