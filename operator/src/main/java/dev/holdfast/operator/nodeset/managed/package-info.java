/**
 * Managed Redis nodes, which the operator runs itself: their Kubernetes objects, bootstrap, certificates and rolling
 * updates.
 */
@NullMarked
package dev.holdfast.operator.nodeset.managed;

import org.jspecify.annotations.NullMarked;
