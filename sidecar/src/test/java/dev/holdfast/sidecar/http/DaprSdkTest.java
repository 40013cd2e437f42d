package dev.holdfast.sidecar.http;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs Dapr's unchanged JavaScript SDK on two sidecars. It needs the npm registry. */
@Tag("slice-keys")
@Timeout(300)
class DaprSdkTest extends TwoPods {

    private static final String SDK = "@dapr/dapr@3.18.0";

    private static final String APPLICATION = """
            import { DaprClient } from "@dapr/dapr";
            const [a, b] = process.argv.slice(2).map((daprPort) => new DaprClient({ daprHost: "127.0.0.1", daprPort }).lock);
            const seen = [
              (await a.lock("orders", "invoice", "me", 2)).success,
              (await b.lock("orders", "invoice", "you", 2)).success,
              (await a.unlock("orders", "invoice", "you")).status,
              (await a.unlock("orders", "invoice", "me")).status,
              (await a.unlock("orders", "invoice", "me")).status,
              (await b.lock("orders", "invoice", "you", 2)).success,
            ];
            console.log("saw " + JSON.stringify(seen));
            """;

    @Test
    void javaScriptSdkLocksAndUnlocks(@TempDir Path directory) throws Exception {
        assumeTrue(Executables.has("npm") && Executables.has("node"), "needs npm and node");
        install(directory);
        Path application = Files.writeString(directory.resolve("application.mjs"), APPLICATION);

        try (Program node = Program.start(
                "node", application.toString(), Integer.toString(pods.portOfA), Integer.toString(pods.portOfB))) {
            // 2 means that another owner holds the key, 0 that it was unlocked, and 1 that it has no holder.
            node.awaitLine("saw [true,false,2,0,1,true]");
        }
    }

    private static void install(Path directory) {
        CommandLine.of("npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", SDK)
                .in(directory)
                .timeout(Duration.ofMinutes(4))
                .output();
    }
}
