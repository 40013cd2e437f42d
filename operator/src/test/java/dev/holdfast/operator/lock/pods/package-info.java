@NullMarked
package dev.holdfast.operator.lock.pods;

import org.jspecify.annotations.NullMarked;
