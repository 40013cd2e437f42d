@NullMarked
package dev.holdfast.sidecar.workers;

import org.jspecify.annotations.NullMarked;
