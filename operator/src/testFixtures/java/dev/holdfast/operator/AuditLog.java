package dev.holdfast.operator;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The API server's audit log. It has each request before the client gets the response. */
record AuditLog(Path file) {

    private static final ObjectMapper JSON = new ObjectMapper();

    /** Writes the audit policy, which leaves out the API server's own requests. */
    static AuditLog in(Path directory) {
        try {
            Files.writeString(directory.resolve("policy.yaml"), """
                    apiVersion: audit.k8s.io/v1
                    kind: Policy
                    omitStages: [RequestReceived]
                    rules:
                      - level: None
                        users: ["system:apiserver"]
                      - level: Metadata
                    """);
            return new AuditLog(directory.resolve("audit.log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    Path policy() {
        return file.resolveSibling("policy.yaml");
    }

    /** In the order of their responses. A watch gets its response at its start. */
    List<ApiCall> calls() {
        Map<String, ApiCall> calls = new LinkedHashMap<>();
        try {
            String text = Files.exists(file) ? Files.readString(file) : "";
            // The last line may be incomplete.
            for (String line :
                    text.substring(0, text.lastIndexOf('\n') + 1).lines().toList()) {
                JsonNode event = JSON.readTree(line);
                calls.putIfAbsent(event.path("auditID").asText(), ApiCall.parse(event));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return List.copyOf(calls.values());
    }

    List<ApiCall> callsOfUser(String user) {
        return calls().stream().filter(call -> call.user().equals(user)).toList();
    }

    List<ApiCall> callsOfAgent(String agent) {
        return calls().stream().filter(call -> call.agent().equals(agent)).toList();
    }
}
