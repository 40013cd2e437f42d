/** The Redis nodes that the operator runs: their Kubernetes objects, their first admission, their certificates, and the replacement of their pods. */
@NullMarked
package dev.holdfast.operator.nodeset.managed;

import org.jspecify.annotations.NullMarked;
