/**
 * The Redis pods of node sets: creates, admits, inspects, spreads and replaces them. Read {@code NodeSetReconciliation} first.
 * Those who may use the nodes are behind {@code Tenants}.
 */
@NullMarked
package dev.holdfast.operator.nodeset;

import org.jspecify.annotations.NullMarked;
