package dev.holdfast.e2e;

import java.util.List;

/** One slice of the CI run, parsed from a line of .ci/slices. */
record Slice(String name, int minutes) {

    static List<Slice> all() {
        return Project.read(Project.ROOT.resolve(".ci/slices"))
                .lines()
                .filter(line -> !line.startsWith("#"))
                .map(line -> List.of(line.split(" +", -1)))
                .map(words -> new Slice(words.getFirst(), Integer.parseInt(words.get(1))))
                .toList();
    }
}
