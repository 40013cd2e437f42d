package dev.holdfast.operator;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.util.Set;

/**
 * A request from the API server's audit log.
 *
 * @param verb the RBAC verb, such as list
 * @param resource with its subresource, as in pods/status; empty for a non-resource URL
 * @param name empty if the request names no object
 */
record ApiCall(
        Instant at,
        String user,
        String agent,
        String verb,
        String group,
        String resource,
        String namespace,
        String name,
        int status) {

    private static final Set<String> READ_VERBS = Set.of("get", "list", "watch");

    static ApiCall parse(JsonNode event) {
        JsonNode object = event.path("objectRef");
        String subresource = object.path("subresource").asText();
        return new ApiCall(
                Instant.parse(event.path("requestReceivedTimestamp").asText()),
                event.path("user").path("username").asText(),
                event.path("userAgent").asText(),
                event.path("verb").asText(),
                object.path("apiGroup").asText(),
                object.path("resource").asText() + (subresource.isEmpty() ? "" : '/' + subresource),
                object.path("namespace").asText(),
                object.path("name").asText(),
                event.path("responseStatus").path("code").asInt());
    }

    boolean isWrite() {
        return !READ_VERBS.contains(verb);
    }

    /** Leader election renews a lease all the time. */
    boolean isLeaseRequest() {
        return resource.equals("leases");
    }
}
