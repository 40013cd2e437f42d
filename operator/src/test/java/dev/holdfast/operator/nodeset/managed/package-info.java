@NullMarked
package dev.holdfast.operator.nodeset.managed;

import org.jspecify.annotations.NullMarked;
