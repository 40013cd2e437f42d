package dev.holdfast.redlock.internal.shards;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** During an upgrade, sidecars of both releases read each other's entries in the roster of a lock with shards. */
class ReleasedRosterTest {

    @Test
    void entryOfAFailingPodOpensAndIsWrittenAgainAsItWas() throws IOException {
        // The line has a key, its type, its TTL, and its only member with that member's score.
        String member = Files.readString(Path.of("../compatibility/c9a72772/redis-node/keys.txt"))
                .split(" \\| ", -1)[3];
        String text = member.substring(0, member.lastIndexOf(' '));

        RosterEntry entry = RosterEntry.parse(text).orElseThrow();

        assertThat(entry.pod()).isEqualTo("holder");
        assertThat(entry.ownsShard(3)).isTrue();
        assertThat(entry.isFailing()).isTrue();
        assertThat(entry.toText()).isEqualTo(text);
    }
}
