@NullMarked
package dev.holdfast.operator.trimming;

import org.jspecify.annotations.NullMarked;
