package dev.holdfast.operator.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.Released;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class SidecarPasswordTest {

    private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
    private static final Duration PROPAGATION = Duration.ofMinutes(5);
    private static final NodeUser UNKNOWN = new NodeUser("holdfast", Rights.SCRIPTS, "uid", List.of());

    private final SidecarPassword first =
            SidecarPassword.read(UNKNOWN, Optional.empty()).advanceRotation("", NOW, PROPAGATION);

    /** Writes the login to its Secret, and reads it. */
    private static SidecarPassword stored(SidecarPassword login) {
        return SidecarPassword.read(
                login.user(), Optional.of(login.desiredSecret("default", "shop", "credentials", "authorities")));
    }

    private static List<String> accepted(String... passwords) {
        return List.of(passwords).stream().map(NodeUser::hash).toList();
    }

    @Test
    void aPasswordIsCreatedOnceAndStays() {
        assertThat(first.password()).hasSizeGreaterThan(40);
        assertThat(first.user().passwordHashes()).isEqualTo(accepted(first.password()));

        SidecarPassword later = stored(first);
        assertThat(later.advanceRotation("", NOW.plus(PROPAGATION), PROPAGATION))
                .isEqualTo(later);
        assertThat(first.toString()).doesNotContain(first.password());
    }

    @Test
    void theOldPasswordIsValidUntilAllPodsHaveTheNewOne() {
        SidecarPassword newer = stored(first).advanceRotation("monday", NOW, PROPAGATION);

        assertThat(newer.password()).isNotEqualTo(first.password());
        assertThat(newer.differsFromSecret()).isTrue();
        List<String> both = accepted(first.password(), newer.password());
        assertThat(newer.user().passwordHashes()).isEqualTo(both);

        SidecarPassword saved = stored(newer);
        assertThat(saved.differsFromSecret()).isFalse();
        assertThat(saved.advanceRotation("monday", NOW.plus(PROPAGATION).minusSeconds(1), PROPAGATION))
                .isEqualTo(saved);
        SidecarPassword done = saved.advanceRotation("monday", NOW.plus(PROPAGATION), PROPAGATION);
        assertThat(done.password()).isEqualTo(newer.password());
        assertThat(done.user().passwordHashes()).isEqualTo(accepted(newer.password()));
        // A removed request changes nothing.
        assertThat(stored(done)
                        .advanceRotation("", NOW.plus(PROPAGATION), PROPAGATION)
                        .password())
                .isEqualTo(newer.password());
    }

    /** The operator may end between the two writes. Then nodes accept a password that no Secret has. */
    @Test
    void aPasswordThatNoSecretHasIsReplacedAndTheUsedOneStays() {
        SidecarPassword newer = stored(first).advanceRotation("monday", NOW, PROPAGATION);
        SidecarPassword unchanged =
                SidecarPassword.read(newer.user(), stored(first).secret());

        SidecarPassword again =
                unchanged.advanceRotation("monday", NOW, PROPAGATION).advanceRotation("tuesday", NOW, PROPAGATION);

        assertThat(again.user().passwordHashes()).hasSize(3).contains(NodeUser.hash(first.password()));
        assertThat(again.user().passwordHashes()).endsWith(NodeUser.hash(again.password()));
    }

    @Test
    void aLostSecretGetsANewPasswordAndALostUserIsRestored() {
        SidecarPassword lost =
                SidecarPassword.read(first.user(), Optional.empty()).advanceRotation("", NOW, PROPAGATION);
        assertThat(lost.user().passwordHashes()).isEqualTo(accepted(first.password(), lost.password()));

        SidecarPassword restored =
                SidecarPassword.read(UNKNOWN, stored(first).secret()).advanceRotation("", NOW, PROPAGATION);
        assertThat(restored.user()).isEqualTo(first.user());
        assertThat(restored.password()).isEqualTo(first.password());
    }

    /** Sidecars still have the old password, and the new one is not in their Secret yet. */
    @Test
    void ifTheRecordOfTheUsersIsLostNodesStillAcceptThePresentPassword() {
        SidecarPassword next =
                SidecarPassword.read(UNKNOWN, stored(first).secret()).advanceRotation("monday", NOW, PROPAGATION);

        assertThat(next.user().passwordHashes()).isEqualTo(accepted(first.password(), next.password()));
    }

    /** Format 0 kept the request in the Secret's data. */
    @Test
    void aRequestThatAReleasedVersionHasAnsweredIsNotAnsweredAgain() {
        Secret secret = Released.version("8c2a253").object(Secret.class, "holdfast-default-credentials");
        secret.getData().put("rotation", SecretStore.encodeBase64("monday"));

        SidecarPassword kept =
                SidecarPassword.read(UNKNOWN, Optional.of(secret)).advanceRotation("monday", NOW, PROPAGATION);

        assertThat(kept.password()).isEqualTo("fixture-password-1");
        assertThat(kept.user().passwordHashes()).isEqualTo(accepted("fixture-password-1"));
        assertThat(stored(kept).advanceRotation("monday", NOW, PROPAGATION)).isEqualTo(stored(kept));
        assertThat(stored(kept).advanceRotation("tuesday", NOW, PROPAGATION).differsFromSecret())
                .isTrue();
    }

    /** A pod may still have any of the three passwords. */
    @Test
    void aFourthPasswordWaitsUntilAllPodsHaveTheThird() {
        SidecarPassword third = stored(stored(first).advanceRotation("monday", NOW, PROPAGATION))
                .advanceRotation("tuesday", NOW, PROPAGATION);
        assertThat(third.user().passwordHashes()).hasSize(3);

        assertThat(stored(third).advanceRotation("wednesday", NOW, PROPAGATION)).isEqualTo(stored(third));

        Instant later = NOW.plus(PROPAGATION);
        SidecarPassword done = stored(third).advanceRotation("wednesday", later, PROPAGATION);
        assertThat(done.user().passwordHashes()).isEqualTo(accepted(third.password()));
        assertThat(stored(done)
                        .advanceRotation("wednesday", later, PROPAGATION)
                        .user()
                        .passwordHashes())
                .hasSize(2);
    }

    /** The owner of the namespace can write anything into its Secret, which must not stop the others. */
    @Test
    void anImpossibleTimeIsIgnored() {
        SidecarPassword newer = stored(first).advanceRotation("monday", NOW, PROPAGATION);
        Secret forged = newer.desiredSecret("default", "shop", "credentials", "");
        forged.getMetadata().getAnnotations().put("holdfast.dev/password-since", Instant.MAX.toString());

        SidecarPassword done =
                SidecarPassword.read(newer.user(), Optional.of(forged)).advanceRotation("monday", NOW, PROPAGATION);

        assertThat(done.user().passwordHashes()).isEqualTo(accepted(newer.password()));
    }
}
