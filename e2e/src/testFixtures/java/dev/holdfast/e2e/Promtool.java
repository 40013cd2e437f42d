package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Executables;
import java.nio.file.Path;
import java.util.Optional;

/** The rule checker of Prometheus. */
record Promtool(Path program) {

    /** Finds promtool on the {@code PATH}. */
    static Optional<Promtool> find() {
        return Executables.find("promtool").map(Promtool::new);
    }

    CommandResult run(String... arguments) {
        return CommandLine.of(program.toString()).with(arguments).run();
    }
}
