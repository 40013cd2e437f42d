/**
 * The sidecar's HTTP API for the application in its pod, and its probes. Everything here and in the packages below
 * runs on Vert.x event loops, so nothing may block. {@code ApiServer} and {@code HealthServer} combine those packages.
 */
@NullMarked
package dev.holdfast.sidecar.http;

import org.jspecify.annotations.NullMarked;
