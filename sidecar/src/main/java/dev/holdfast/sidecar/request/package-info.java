/** The exception that all packages use to reject an invalid HTTP request. */
@NullMarked
package dev.holdfast.sidecar.request;

import org.jspecify.annotations.NullMarked;
