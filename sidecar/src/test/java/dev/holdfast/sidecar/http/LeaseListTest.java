package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The list of the keys that a pod holds. */
@Timeout(60)
class LeaseListTest extends TwoPods {

    private static final String RENEWED = "{\"autoRenew\":true}";

    private List<JsonObject> list(int port, String query) throws Exception {
        return new JsonObject(pods.get(port, "/v1/leases" + query).body())
                .getJsonArray("leases").stream().map(JsonObject.class::cast).toList();
    }

    @Test
    void aPodListsItsOwnKeysWithoutTheRightToReleaseThem() throws Exception {
        JsonObject second = pods.acquireKey(pods.portOfA, "b", RENEWED);
        JsonObject first = pods.acquireKey(pods.portOfA, "a", RENEWED);
        JsonObject released = pods.acquireKey(pods.portOfA, "c", RENEWED);
        pods.delete(pods.portOfA, "/v1/leases/" + released.getString("leaseId"));

        assertThat(list(pods.portOfA, "?lock=orders"))
                .allSatisfy(key ->
                        assertThat(key.fieldNames()).containsOnly("lock", "key", "fencingToken", "since", "validForMs"))
                .extracting(key -> key.getString("key"), key -> key.getLong("fencingToken"))
                .containsExactly(tuple("a", first.getLong("fencingToken")), tuple("b", second.getLong("fencingToken")));
        assertThat(list(pods.portOfA, "")).hasSize(2);
        assertThat(list(pods.portOfA, "?lock=other")).isEmpty();
        assertThat(list(pods.portOfB, "")).isEmpty();
    }

    /** Otherwise a script whose variable for the id is empty would believe that it holds a key. */
    @Test
    void anEmptyIdIsNotTheList() throws Exception {
        assertProblem(pods.get(pods.portOfA, "/v1/leases/"), 404, "no such path");
        assertProblem(pods.delete(pods.portOfA, "/v1/leases/"), 404, "no such path");
        assertThat(pods.get(pods.portOfA, "/v1/leases/").body()).contains("\"code\":\"NoSuchPath\"");
    }

    /** Otherwise a person who looks at a broken pod would make it a good candidate. */
    @Test
    void theListIsNoSignOfTheApplication() throws Exception {
        AtomicInteger signs = new AtomicInteger();
        pods.api.onApplicationRequest(signs::incrementAndGet);

        list(pods.portOfA, "");
        assertThat(signs).hasValue(0);
        pods.get(pods.portOfA, "/v1/locks");
        assertThat(signs).hasValue(1);
    }
}
