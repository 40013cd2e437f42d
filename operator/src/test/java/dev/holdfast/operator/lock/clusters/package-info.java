@NullMarked
package dev.holdfast.operator.lock.clusters;

import org.jspecify.annotations.NullMarked;
