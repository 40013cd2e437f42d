package dev.holdfast.operator.nodeset.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.Released;
import dev.holdfast.redlock.internal.admin.NodeUser;
import io.fabric8.kubernetes.api.model.Secret;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NodeFilesTest {

    @ParameterizedTest
    @CsvSource({
        "6b8e1d52, 391865e3-e1d9-499e-89ce-1129a7b7ab43",
        "538a5c76, c3cf05a1-6a59-4afb-9adc-5f2dc03e0864",
        "fe749976, f25b0206-e1ef-4aef-afb8-c420de0bacd2",
        "eaf571bc, ccc10fb7-5251-4930-8ff4-a4d4653cd33f"
    })
    void theUsersOfAReleasedVersionStay(String commit, String uid) {
        Secret stored = Released.version(commit).object(Secret.class, "holdfast-kept-nodes");

        NodeFiles files = NodeFiles.read(Optional.of(stored));

        assertThat(files.operatorPassword()).isEqualTo("fixture-password-3");
        assertThat(files.users()).singleElement().satisfies(user -> {
            assertThat(user.name()).isEqualTo("holdfast");
            assertThat(user.uid()).isEqualTo(uid);
            assertThat(user.passwordHashes()).containsExactly(NodeUser.hash("fixture-password-2"));
        });
    }

    @ParameterizedTest
    @CsvSource({
        "6b8e1d52, fixture-password-4",
        "538a5c76, fixture-password-6",
        "fe749976, fixture-password-6",
        "eaf571bc, fixture-password-6"
    })
    void theNamespacesAndFunctionsOfAReleasedVersionStay(String commit, String password) {
        Secret stored = Released.version(commit).object(Secret.class, "holdfast-cluster-nodes");

        NodeFiles files = NodeFiles.read(Optional.of(stored));

        assertThat(files.operatorPassword()).isEqualTo(password);
        assertThat(files.users()).singleElement().satisfies(user -> {
            assertThat(user.name()).isEqualTo("ns:fresh");
            assertThat(user.passwordHashes()).containsExactly(NodeUser.hash("fixture-password-1"));
        });
        assertThat(files.functionsFileBase64()).isEqualTo(stored.getData().get("functions.rdb"));
    }
}
