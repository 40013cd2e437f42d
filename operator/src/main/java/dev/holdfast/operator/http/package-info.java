/**
 * Bounds what callers can make the operator's ports keep, because every pod can reach them. {@code HttpPort} has the limits
 * and decides who gives way, {@code PortConnection} knows what one connection keeps, and {@code Exchange} is a request with
 * its answer.
 */
@NullMarked
package dev.holdfast.operator.http;

import org.jspecify.annotations.NullMarked;
