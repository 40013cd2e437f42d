package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.vertx.core.json.JsonObject;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Without DNS, the operator and the sidecars reach a Redis node only at the address that a released operator has stored. */
class ReleasedClusterIpsTest {

    @Test
    void statusOfTheSetAndFileOfTheLockHaveTheAddressOfTheService() {
        Released version = Released.version("bfff8980");
        Service service = version.object(Service.class, PodContract.clusterIpService("holdfast-mem-0"));
        Map<String, String> expected = Map.of(
                "holdfast-mem-0." + service.getMetadata().getNamespace() + ".svc",
                service.getSpec().getClusterIP());
        String file = SecretStore.decodedValue(version.object(Secret.class, PodContract.lockObject("web")), "web.json");

        assertThat(NodeSetNames.clusterIpsByHost(version.object(RedisNodeSet.class, "mem")))
                .isEqualTo(expected);
        assertThat(LockFile.ofJson(new JsonObject(file).getMap()).nodeSet().clusterIps())
                .isEqualTo(expected);
    }
}
