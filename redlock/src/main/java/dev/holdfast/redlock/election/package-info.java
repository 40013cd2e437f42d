/**
 * Leader election on one lock: campaign, lead, resign, observe. Begin with {@link dev.holdfast.redlock.election.Election}.
 */
@NullMarked
package dev.holdfast.redlock.election;

import org.jspecify.annotations.NullMarked;
