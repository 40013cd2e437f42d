/**
 * Runs the whole system on one machine, with real Redis nodes and real sidecars as separate processes. The command
 * {@code local} stands in for a Kubernetes cluster during development. The command {@code demo} demonstrates and
 * verifies Holdfast's guarantees.
 */
@NullMarked
package dev.holdfast.local;

import org.jspecify.annotations.NullMarked;
