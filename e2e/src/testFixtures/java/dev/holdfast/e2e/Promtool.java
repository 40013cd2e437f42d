package dev.holdfast.e2e;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The rule checker of Prometheus. */
record Promtool(Path program) {

    /** Finds promtool on the {@code PATH}. */
    static Optional<Promtool> find() {
        return Project.program("promtool").map(Promtool::new);
    }

    ProgramRun run(String... arguments) {
        var command = new ArrayList<>(List.of(program.toString()));
        command.addAll(List.of(arguments));
        return ProgramRun.of(command.toArray(String[]::new));
    }
}
