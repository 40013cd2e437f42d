/**
 * The state machine of an election.
 *
 * <p>{@code InternalElection} submits each call as an input to {@code ElectionState}, which moves from one
 * {@code ElectionPhase} to the next. {@code ElectionThread} runs those inputs. The engine renews the lease even while
 * that thread is busy.
 */
@NullMarked
package dev.holdfast.redlock.internal.election;

import org.jspecify.annotations.NullMarked;
