package dev.holdfast.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A conformance setup without sidecars: each language's in-memory locks replace the sidecars of the pods a and b. */
final class InMemoryPods extends LanguageClients {
    private final List<Process> hosts = new ArrayList<>();

    InMemoryPods(Map<String, List<String>> drivers) throws IOException {
        for (var driver : drivers.entrySet()) {
            var builder = new ProcessBuilder(new ArrayList<>(driver.getValue())).redirectError(Redirect.INHERIT);
            builder.command().addAll(List.of("in-memory", driver.getKey() + "-shards", Integer.toString(SHARDS)));
            Process host = builder.start();
            hosts.add(host);
            String[] urls = host.inputReader(UTF_8).readLine().split(" ", 2);
            add(driver.getKey(), driver.getValue(), urls[0], urls[1]);
        }
    }

    @Override
    List<String> overlapsIn(List<List<Driver.Entry>> logs) {
        return logs.stream()
                .flatMap(log -> OverlapChecker.findOverlaps(log).stream())
                .toList();
    }

    @Override
    String logs() {
        return "";
    }

    @Override
    public void close() throws IOException {
        super.close();
        hosts.forEach(Process::destroyForcibly);
    }
}
