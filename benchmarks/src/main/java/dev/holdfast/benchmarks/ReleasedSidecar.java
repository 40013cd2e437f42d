package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.ReleasedImage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The sidecar of a released version, with the Java options of its own image. */
record ReleasedSidecar(String commit, Path home) implements Contestant {
    private static final Duration LEASE = Duration.ofSeconds(30);

    static ReleasedSidecar latest(Path home) {
        try {
            return new ReleasedSidecar(
                    Files.readString(home.resolve("../compatibility/latest")).strip(), home);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String name() {
        return "the sidecar of " + commit;
    }

    private Path folder() {
        return home.resolve("target/released/" + commit).toAbsolutePath();
    }

    @Override
    public void prepare(Testbed testbed) throws Exception {
        ReleasedImage.unpackSidecar(home.resolve(".."), commit, Files.createDirectories(folder()));
    }

    @Override
    public PairLoop openPairLoop(Testbed testbed) throws Exception {
        return new HttpPairLoop(start(testbed, LEASE));
    }

    MeasuredSidecar start(Testbed testbed, Duration lease) throws IOException, InterruptedException {
        var options = CommandLine.bash(home, "git show " + commit + ":sidecar/src/image/java.args")
                .output();
        return MeasuredSidecar.start(
                testbed,
                commit,
                lease,
                options,
                folder().resolve(ReleasedImage.JAR).toString());
    }
}
