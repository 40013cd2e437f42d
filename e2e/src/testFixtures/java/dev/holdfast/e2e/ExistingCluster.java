package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import java.nio.file.Path;

/**
 * A cluster that already exists, and that the tests do not stop.
 *
 * @param loadCommand a command that takes the path of an image's tar
 */
record ExistingCluster(Path kubeconfig, String loadCommand) implements Cluster {

    private static final int MAX_LOAD_ATTEMPTS = 3;

    /**
     * Retries, because a load can fail when a tag moves from one image to another. Then containerd's garbage collector
     * may delete a layer of the old image while containerd unpacks the new one, which shares this layer ("parent
     * snapshot … does not exist").
     */
    @Override
    public void load(Path imageTar) {
        CommandResult last = CommandLine.of(loadCommand, imageTar.toString()).run();
        for (int tries = 1; tries < MAX_LOAD_ATTEMPTS && !last.succeeded(); tries++) {
            last = CommandLine.of(loadCommand, imageTar.toString()).run();
        }
        if (!last.succeeded()) {
            throw new IllegalStateException(
                    loadCommand + " " + imageTar + " failed " + MAX_LOAD_ATTEMPTS + " times: " + last.output());
        }
    }

    /** Does nothing, because the tests did not start this cluster. */
    @Override
    public void close() {}
}
