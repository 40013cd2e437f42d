package dev.holdfast.e2e;

import dev.holdfast.e2e.TrialApp.Trait;
import java.util.List;
import java.util.Set;

/**
 * The leader election implementation that a trial of the fault campaign uses, together with the application that runs
 * it.
 */
enum Competitor {
    /** worker.sh, which polls its sidecar. */
    SCRIPT("Holdfast", ""),
    HOLDFAST("Holdfast", "holdfast"),
    CLIENT_GO("client-go, its defaults", "client-go"),
    CLIENT_GO_EQUAL("client-go, equal timings", "client-go-equal");

    /** These run the same Go program. */
    static final List<Competitor> COMPARED = List.of(HOLDFAST, CLIENT_GO, CLIENT_GO_EQUAL);

    private final String displayName;
    private final String flag;

    Competitor(String words, String flag) {
        this.displayName = words;
        this.flag = flag;
    }

    String displayName() {
        return displayName;
    }

    /** The value of {@code -elector} for the Go program. */
    String flag() {
        return flag;
    }

    boolean hasSidecar() {
        return this == SCRIPT || this == HOLDFAST;
    }

    TrialApp app(String name, Set<Trait> traits) {
        return this == SCRIPT ? new ScriptApp(name, traits) : new ElectorApp(name, traits, this);
    }
}
