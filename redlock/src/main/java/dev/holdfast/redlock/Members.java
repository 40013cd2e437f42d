package dev.holdfast.redlock;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Which server has each place of a set of external nodes, as one of these servers records it. Strictly for use by the
 * engine and its nodes.
 *
 * @hidden
 */
public record Members(List<Member> places) {

    public Members {
        places = List.copyOf(places);
    }

    /**
     * A server in one place.
     *
     * @param turn a greater one replaces a smaller one
     * @param generation identifies the server and its memory
     * @hidden
     */
    public record Member(long turn, String generation) {

        /** Stands for a server that began to vote without a record, as all did in released versions. */
        public static final Member UNRECORDED = new Member(0, "-");
    }

    /** The record of a server that has recorded nothing yet. */
    static Members unrecorded(int places) {
        return new Members(Collections.nCopies(places, Member.UNRECORDED));
    }

    Member at(int place) {
        return places.get(place);
    }

    Members with(int place, Member member) {
        List<Member> changed = new ArrayList<>(places);
        changed.set(place, member);
        return new Members(changed);
    }

    /** For each place, the member with the greater turn. */
    Members merge(Members other) {
        Members merged = this;
        for (int place = 0; place < places.size(); place++) {
            if (other.at(place).turn > at(place).turn) {
                merged = merged.with(place, other.at(place));
            }
        }
        return merged;
    }
}
