package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import org.junit.jupiter.api.Test;

/** Scenarios on a lock with two holders, for today's clients and any real sidecar. The fakes have no such locks. */
interface SeveralHoldersContract extends FaultlessContract {

    /** A plain call occupies first one slot and then the other, so that {@code once} is tested in both. */
    @Test
    default void onceRefusesALockWithSeveralHolders() {
        languages().run(each -> {
            String key = each.name() + "-once";
            Call holder = each.b().call("try", "pairs", "hold", ZERO, key);
            holder.await("start", 1);
            for (int round = 0; round < 2; round++) {
                Call once = each.a().call("once", "pairs", "return", LONG_TIMEOUT, key);

                assertThat(once.result()).isEqualTo("refused");
                assertThat(once.entries("start")).isEmpty();

                // This call gets the slot only if once has released it without keepFor.
                Call next = each.b().call("try", "pairs", "hold", ZERO, key);
                next.await("start", 1);
                assertThat(holder.cancel().result()).isEqualTo("cancelled");
                holder = next;
            }
            assertThat(holder.cancel().result()).isEqualTo("cancelled");
        });
    }

    /** The other slot is free. But if each holder waited for a second slot, none would get one. */
    @Test
    default void nestedCallIsRefusedDespiteAFreeSlot() {
        languages().run(each -> {
            Call call = each.a().call("key", "pairs", "nest", LONG_TIMEOUT, each.name());

            assertThat(call.result()).isEqualTo("nested");
            assertThat(call.entries("start")).hasSize(1);
        });
    }
}
