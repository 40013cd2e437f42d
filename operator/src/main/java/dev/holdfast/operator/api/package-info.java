/** How the operator speaks to the API server: objects, Secrets, patches, conditions, Events, labels and errors. */
@NullMarked
package dev.holdfast.operator.api;

import org.jspecify.annotations.NullMarked;
