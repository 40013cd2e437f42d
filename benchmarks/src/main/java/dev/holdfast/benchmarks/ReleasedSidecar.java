package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.ReleasedImage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The sidecar of a released version, with the Java options of its own image. */
record ReleasedSidecar(String commit, Path home) implements Contestant {
    private static final Duration LEASE = Duration.ofSeconds(30);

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
    public PairLoop pairs(Testbed testbed) throws Exception {
        var options = CommandLine.bash(home, "git show " + commit + ":sidecar/src/image/java.args")
                .output();
        var jar = folder().resolve(ReleasedImage.JAR).toString();
        return new HttpPairs(MeasuredSidecar.start(testbed, commit, LEASE, options, jar));
    }
}
