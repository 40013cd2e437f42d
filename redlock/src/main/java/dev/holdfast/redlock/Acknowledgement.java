package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Voter;
import org.jspecify.annotations.Nullable;

/** A node's acknowledgement. From when it counts, and for how many nanoseconds. Only external nodes have a voter. */
record Acknowledgement(Tick since, long validity, @Nullable Voter voter) {}
