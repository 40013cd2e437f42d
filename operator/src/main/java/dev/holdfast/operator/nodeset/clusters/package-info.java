/**
 * Node sets that several Kubernetes clusters share. {@code LocalNodes} runs this cluster's Redis node of such a set.
 * {@code SharedSets} exchanges reports with the other clusters' operators through the Redis nodes.
 */
@NullMarked
package dev.holdfast.operator.nodeset.clusters;

import org.jspecify.annotations.NullMarked;
