@NullMarked
package dev.holdfast.operator.nodeset.redis;

import org.jspecify.annotations.NullMarked;
