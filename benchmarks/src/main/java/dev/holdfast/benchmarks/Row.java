package dev.holdfast.benchmarks;

import java.util.List;

/** One benchmark, called a "row" in the options and the README. It produces one section of the report. */
interface Row {
    String name();

    /** All contestants of this benchmark. The caller leaves out those that this machine lacks. */
    List<Contestant> contestants();

    Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception;

    /** A section of the report. */
    record Section(
            String title, String methodology, List<String> columns, List<List<String>> lines, List<Verdict> verdicts) {
        List<Verdict> missedBounds() {
            return verdicts.stream()
                    .filter(verdict -> verdict.kind() == Target.Kind.BOUND && !verdict.reached())
                    .toList();
        }
    }

    /** A target, and whether the measured figure reaches it. */
    record Verdict(Target.Kind kind, String figure, String target, String measured, boolean reached) {}
}
