/**
 * The facade of the engine, and its reads of locks, queues and rosters. No lease depends on those reads.
 *
 * <p>This package and those below it are for Holdfast's own programs, and may change in any version. Begin with
 * {@code Attempt}, which is one acquisition, and {@code SafetyRules}, which has one method for each rule that safety
 * needs.
 */
@NullMarked
package dev.holdfast.redlock.internal;

import org.jspecify.annotations.NullMarked;
