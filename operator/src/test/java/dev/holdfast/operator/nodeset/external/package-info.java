@NullMarked
package dev.holdfast.operator.nodeset.external;

import org.jspecify.annotations.NullMarked;
