@NullMarked
package dev.holdfast.operator.nodeset.placement;

import org.jspecify.annotations.NullMarked;
