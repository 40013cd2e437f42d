package dev.holdfast.redlock.internal.protocol;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The membership of a set of external nodes, as one of its servers records it: which server belongs to each node index.
 * Strictly for use by the engine and its nodes.
 *
 * @param places the members, by node index
 */
public record Members(List<Member> places) {

    public Members {
        places = List.copyOf(places);
    }

    /**
     * The server that is recorded for one node index.
     *
     * @param epoch the membership epoch of that index. A member with a greater epoch replaces one with a smaller epoch
     * @param generation identifies the server and its data
     */
    public record Member(long epoch, String generation) {

        /**
         * The placeholder for a node index at which no server is recorded. The data of formats 0 and 1 has no member
         * list, so a server that has voted since then has this entry.
         */
        public static final Member UNRECORDED = new Member(0, "-");
    }

    /** Returns the membership of a server that has not recorded any member yet. */
    public static Members noServersRecorded(int nodeCount) {
        return new Members(Collections.nCopies(nodeCount, Member.UNRECORDED));
    }

    public Member memberAt(int nodeIndex) {
        return places.get(nodeIndex);
    }

    public Members withMember(int nodeIndex, Member member) {
        List<Member> changed = new ArrayList<>(places);
        changed.set(nodeIndex, member);
        return new Members(changed);
    }

    /** Merges two memberships by taking, for each node index, the member with the greater epoch. */
    public Members merge(Members other) {
        Members merged = this;
        for (int nodeIndex = 0; nodeIndex < places.size(); nodeIndex++) {
            if (other.memberAt(nodeIndex).epoch > memberAt(nodeIndex).epoch) {
                merged = merged.withMember(nodeIndex, other.memberAt(nodeIndex));
            }
        }
        return merged;
    }
}
