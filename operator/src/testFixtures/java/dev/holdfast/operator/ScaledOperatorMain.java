package dev.holdfast.operator;

import dev.holdfast.operator.nodeset.ClusterRedis;
import java.nio.file.Path;

/** Like {@link OperatorMain}, but reads the ports of the cluster's Redis from the folder in its argument. */
final class ScaledOperatorMain {

    private ScaledOperatorMain() {}

    public static void main(String[] arguments) throws Exception {
        new OperatorApp(
                        OperatorConfig.read(System.getenv()),
                        OperatorClient.builder().build(),
                        ClusterRedis.nodes(Path.of(arguments[0])))
                .start();
    }
}
