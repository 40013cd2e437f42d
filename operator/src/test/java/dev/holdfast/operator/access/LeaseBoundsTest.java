package dev.holdfast.operator.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.Released;
import dev.holdfast.operator.access.LeaseBounds.LeaseBound;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LeaseBoundsTest {

    private static final Duration LONGEST = Duration.ofMinutes(1);

    private final Random random = new Random(70);

    private Duration duration() {
        return Duration.ofNanos(random.nextLong(2 * LONGEST.toNanos()));
    }

    private Optional<Instant> instant() {
        return Optional.of(Instant.ofEpochMilli(random.nextLong(1L << 42))).filter(_ -> random.nextBoolean());
    }

    private LeaseBounds any() {
        Map<String, LeaseBound> bounds = new HashMap<>();
        random.ints(random.nextInt(6), 0, 6)
                .forEach(uid -> bounds.put("u" + uid, new LeaseBound(duration().dividedBy(2), instant())));
        return new LeaseBounds(bounds);
    }

    @Test
    void readsWhatItWritesOnlyWithTheSameHeader() {
        for (int i = 0; i < 500; i++) {
            LeaseBounds bounds = any();

            assertThat(LeaseBounds.parse(bounds.serialize("a"), "a")).isEqualTo(bounds);
            assertThat(LeaseBounds.parse(bounds.serialize("a"), "b")).isEqualTo(LeaseBounds.NONE);
        }
    }

    @Test
    void boundsOfAReleasedVersionOpen() {
        Secret stored = Released.version("eaf571bc").object(Secret.class, "holdfast-cluster-nodes");
        String header = "secret " + stored.getMetadata().getUid() + " version 2";

        LeaseBounds bounds = LeaseBounds.parse(SecretStore.decodedValue(stored, "lease-bounds"), header);

        assertThat(bounds.confirmedLeaseBound("e9a5e1c1-3a9d-4278-8dd9-360ee39cecc1"))
                .hasValue(Duration.ofSeconds(20));
    }

    @Test
    void boundsOpenBesideTheTimeThatEarlierFormatsStored() {
        LeaseBounds bounds = LeaseBounds.parse("a\nclock 2027-01-01T00:00:00.123Z\nu1 PT20S", "a");

        assertThat(bounds.confirmedLeaseBound("u1")).hasValue(Duration.ofSeconds(20));
    }

    @Test
    void textOfAnotherVersionHasNoBounds() {
        for (int i = 0; i < 500; i++) {
            StringBuilder text = new StringBuilder(any().serialize("a"));
            text.insert(random.nextInt(text.length() + 1), random.nextBoolean() ? " ? " : "\n?\n");

            assertThat(LeaseBounds.parse(text.toString(), "a")).isEqualTo(LeaseBounds.NONE);
        }
    }

    @Test
    void raisedBoundCoversTheNeedAndNoBoundFalls() {
        for (int i = 0; i < 500; i++) {
            LeaseBounds before = any();
            Duration needed = duration();
            LeaseBounds after = before.raisedTo(Map.of("u0", needed), LONGEST);

            assertThat(after.confirmedLeaseBound("u0").orElse(LONGEST.multipliedBy(2)))
                    .isGreaterThanOrEqualTo(needed);
            for (int uid = 0; uid < 6; uid++) {
                assertThat(after.confirmedLeaseBound("u" + uid).orElse(LONGEST))
                        .isGreaterThanOrEqualTo(
                                before.confirmedLeaseBound("u" + uid).orElse(LONGEST));
            }
        }
    }
}
