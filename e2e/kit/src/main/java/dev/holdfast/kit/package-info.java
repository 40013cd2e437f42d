/** What the tests of all modules and the benchmarks need to run other programs. Product code does not use it. */
@NullMarked
package dev.holdfast.kit;

import org.jspecify.annotations.NullMarked;
