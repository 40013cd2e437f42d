@NullMarked
package dev.holdfast.operator.access;

import org.jspecify.annotations.NullMarked;
