/**
 * Node sets that several clusters share. {@code LocalNodes} runs this cluster's node of such a set. {@code SharedSets} reports to the other
 * clusters through the nodes, and reads their reports.
 */
@NullMarked
package dev.holdfast.operator.nodeset.clusters;

import org.jspecify.annotations.NullMarked;
