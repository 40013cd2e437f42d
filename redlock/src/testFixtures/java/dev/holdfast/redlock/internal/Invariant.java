package dev.holdfast.redlock.internal;

import java.util.Arrays;
import java.util.stream.Collectors;

/** The rules that the simulation checks. Reports name each one by its number. */
enum Invariant {
    I1("a lock has at most one holder at a time"),
    I2("no fencing token is given twice"),
    I3("a token is larger than all tokens that were given before its acquisition began"),
    I4("tokens rise from holder to holder"),
    I5("a lock's number on a node never falls while the node keeps its memory"),
    I6("on one node, a number belongs to one attempt only"),
    I7("a node allows no take-over before the recorded lease has passed"),
    I8("a lease that has lapsed is never held again"),
    I9("a quorum of nodes protects a lock for as long as its application may rely on it"),
    I10("an acquisition stores its token on a quorum of nodes, within half a lease"),
    I11("a node that lost its memory has no vote until the longest lease has passed"),
    I12("only an orderly release clears a node's mark that a holder has vanished"),
    I13("a resource that checks tokens accepts each new holder"),
    I14("after the faults, each lock is acquired and released again, and nothing is left behind"),
    I15("an election releases its lease only when its listeners have finished or timed out"),
    I16("an election campaigns again only when its release has finished or timed out"),
    I17("a leader that is asked to hand over promises no more, and releases the lock"),
    I18("no term begins while a condition is not met, or while the election is suspended"),
    I19("no holder begins while another may rely on its pin or its lease"),
    I20("a pin blocks its lock only until it is released or cleared, or its time has passed");

    private final String meaning;

    Invariant(String meaning) {
        this.meaning = meaning;
    }

    /** The number and the meaning. */
    @Override
    public String toString() {
        return name() + " (" + meaning + ")";
    }

    /** Describes a violation by number only, for tables that come with the {@link #legend}. */
    String describeViolation(String what) {
        return name() + ": " + what;
    }

    /** The meaning of each number, as a Markdown list. */
    static String legend() {
        return Arrays.stream(values())
                .map(each -> "- " + each.name() + ": " + each.meaning + "\n")
                .collect(Collectors.joining());
    }
}
