/** Reads what {@code e2e/campaign} has measured, and makes from it the manual's table, the README's chart and a month's share of time with a working holder. */
@NullMarked
package dev.holdfast.benchmarks.gaps;

import org.jspecify.annotations.NullMarked;
