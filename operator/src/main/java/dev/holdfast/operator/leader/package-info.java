/** The operator's own election on a Kubernetes Lease, and the reconcile loops that the winner runs. */
@NullMarked
package dev.holdfast.operator.leader;

import org.jspecify.annotations.NullMarked;
