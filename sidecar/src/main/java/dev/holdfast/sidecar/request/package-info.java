/** What the packages that check the input of a request share. */
@NullMarked
package dev.holdfast.sidecar.request;

import org.jspecify.annotations.NullMarked;
