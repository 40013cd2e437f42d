@NullMarked
package dev.holdfast.operator.lock.handover;

import org.jspecify.annotations.NullMarked;
