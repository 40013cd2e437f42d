/** Reads what {@code e2e/campaign} has measured, and computes from it the share of time with a working holder. */
@NullMarked
package dev.holdfast.benchmarks.gaps;

import org.jspecify.annotations.NullMarked;
