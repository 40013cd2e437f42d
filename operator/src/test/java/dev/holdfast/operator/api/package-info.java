@NullMarked
package dev.holdfast.operator.api;

import org.jspecify.annotations.NullMarked;
