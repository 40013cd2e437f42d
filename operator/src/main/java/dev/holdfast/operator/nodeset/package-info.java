/**
 * The RedisNodeSet controller, which creates, bootstraps, inspects and replaces Redis pods, and spreads them across
 * Kubernetes nodes. Start with {@code NodeSetReconciliation}. {@code Tenants} abstracts the namespaces that may use a
 * node set.
 */
@NullMarked
package dev.holdfast.operator.nodeset;

import org.jspecify.annotations.NullMarked;
