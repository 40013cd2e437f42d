/**
 * The SLF4J provider of the sidecar and the operator. It writes one line per event to standard error, as JSON or as
 * text. SLF4J discovers it through the service loader, so other packages refer only to {@link
 * dev.holdfast.logging.VisibleText}.
 */
@NullMarked
package dev.holdfast.logging;

import org.jspecify.annotations.NullMarked;
