/** The operator. It creates the Kubernetes objects that locks need, and reports which pods hold them. */
@NullMarked
package dev.holdfast.operator;

import org.jspecify.annotations.NullMarked;
