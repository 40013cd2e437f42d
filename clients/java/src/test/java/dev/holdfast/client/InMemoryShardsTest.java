package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.holdfast.client.Sidecar.Response.Held;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checks that the shards for users' tests behave like real ones, and the rules that need no sidecar. */
class InMemoryShardsTest extends ShardsContract {

    private final InMemoryLocks locks = new InMemoryLocks();

    @BeforeEach
    void declare() {
        locks.declareShards("outbox", SHARDS);
    }

    @Override
    Holdfast connect(String pod) {
        return locks.pod();
    }

    @Test
    void podThatTakesNoMoreGetsNoShardUntilItSaysSo() {
        try (Holdfast a = locks.pod();
                Holdfast b = locks.pod()) {
            b.shards("outbox").takeMore(false);
            work("b", b);
            work("a", a);
            awaitShards(SHARDS, 0);

            b.shards("outbox").takeMore(true);

            awaitShards(SHARDS / 2, SHARDS / 2);
        }
    }

    @Test
    void refusesWhatNoLockCanBe() {
        assertThatIllegalArgumentException().isThrownBy(() -> locks.declareShards("mail", 1));
        assertThatIllegalArgumentException().isThrownBy(() -> locks.declareShards("mail", 65));
        assertThatIllegalArgumentException().isThrownBy(() -> locks.declareShards("outbox", 4));
    }

    @Test
    void everyHashHasExactlyOneShard() {
        Random random = new Random(37);
        try (Holdfast pod = locks.pod()) {
            for (int round = 0; round < 200; round++) {
                int of = random.nextInt(2, 65);
                long hash = round == 0 ? Long.MIN_VALUE : random.nextLong();
                int owners = 0;
                for (int number = 0; number < of; number++) {
                    Held held = new Held("", 1, number, Duration.ZERO, Duration.ofMinutes(1), false);
                    Shard shard = new Shard(
                            pod.newLease("outbox", held, System.nanoTime(), _ -> new CompletableFuture<>()), of, "");
                    owners += (shard.owns(hash) ? 1 : 0) + (shard.owns("customer-" + hash) ? 100 : 0);
                    if (Integer.bitCount(of) == 1) {
                        assertThat((long) shard.numberOf(hash)).isEqualTo(hash & (of - 1));
                    }
                }
                assertThat(owners).isEqualTo(101);
            }
        }
    }
}
