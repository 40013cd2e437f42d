package dev.holdfast.crds;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyDescription;
import dev.holdfast.crds.RedisNodeSetSpec.External;
import io.fabric8.generator.annotation.Default;
import io.fabric8.generator.annotation.Required;
import io.fabric8.generator.annotation.Size;
import io.fabric8.generator.annotation.ValidationRule;
import java.util.Map;

/**
 * An entry of {@code external.nodes}: the address of a Redis node that several clusters share, and whether an operator
 * runs it.
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
@ValidationRule(
        value = "self.run || !has(self.serviceAnnotations) && self.serviceType == 'LoadBalancer'",
        message =
                "only a Redis node that the operator runs has a Service; add run: true, or remove serviceType and serviceAnnotations")
public record NamedNode(
        @JsonPropertyDescription("The address at which all clusters reach the Redis node, as host:port.")
        @Required
        @ValidationRule(
                value = "self == oldSelf",
                message =
                        "an address never changes, because running sidecars stay on the old Redis nodes; make a new node set")
        @ValidationRule(
                value = "!self.contains('://')",
                message =
                        "write an address as host:port, without redis://; instead of rediss://, set external.tls to Enabled")
        @ValidationRule(
                value = "!self.contains('@')",
                message =
                        "write an address as host:port; user and password belong in the Secret that credentialsSecret names")
        @ValidationRule(
                value = "self.matches('://|@') || self.matches(r'^(" + External.HOST_REGEX + "):" + External.PORT_REGEX
                        + "$')",
                message =
                        "write one address as host:port, such as redis.fra.example.com:6379 or [fd00::1]:6379, with a port from 1 to 65535 and no database")
        String address,

        @JsonPropertyDescription(
                "Whether Holdfast's operator runs the Redis node, in the cluster that this entry is named"
                        + " after. If false, you run it yourself.")
        @Default("false")
        @ValidationRule(value = "self == oldSelf", message = "run never changes; make a new node set")
        boolean run,

        @JsonPropertyDescription(
                "The type of the Redis node's Service. The port in address becomes the port of a LoadBalancer, or the"
                        + " nodePort of a NodePort.")
        @Default("LoadBalancer")
        ServiceType serviceType,

        @JsonPropertyDescription(
                "Annotations of the Redis node's Service, for a cloud's load balancer or for ExternalDNS.")
        @Size(max = 20)
        Map<String, String> serviceAnnotations) {

    public NamedNode {
        serviceType = serviceType == null ? ServiceType.LoadBalancer : serviceType;
        serviceAnnotations = serviceAnnotations == null ? Map.of() : Map.copyOf(serviceAnnotations);
    }

    /** The type of the Service through which other clusters reach the Redis node. */
    public enum ServiceType {
        LoadBalancer,
        NodePort
    }
}
