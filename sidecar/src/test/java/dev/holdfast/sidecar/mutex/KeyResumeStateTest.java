package dev.holdfast.sidecar.mutex;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What one version of the sidecar saves, another one reads. */
class KeyResumeStateTest {

    private static final String ID = "AAAAAAAAAAAAAAAAAAAA-_";
    private static final String DIGEST = "0123456789abcdef0123456789abcdef";

    /** Every later version must read this text. */
    private static final String VERSION_1 = "version=1 id=" + ID + " asked=PT10S patience=PT5S autoRenew=true"
            + " caller=REQUEST digest=" + DIGEST + " since=1798252000123 lease=PT30S renewedAt=3,2,-1"
            + " known=false leaving=MAX_HOLD";

    private static final KeyResumeState NOTE = new KeyResumeState(
            ID,
            new AcquireOptions(Duration.ofSeconds(10), Duration.ofSeconds(5), true),
            new Caller(Caller.Kind.REQUEST, DIGEST),
            Instant.ofEpochMilli(1_798_252_000_123L),
            Duration.ofSeconds(30),
            new Tick(3, 2, -1),
            false,
            Optional.of(EndReason.MAX_HOLD),
            Optional.empty());

    @Test
    void formatStays() {
        assertThat(NOTE.serialize()).isEqualTo(VERSION_1);
        assertThat(KeyResumeState.parse(VERSION_1)).isEqualTo(NOTE);
    }

    @Test
    void fieldsOfALaterVersionAreIgnored() {
        assertThat(KeyResumeState.parse(VERSION_1 + " later=a=b")).isEqualTo(NOTE);
    }

    @Test
    void emptyFieldsAndTheWaitForAVanishedHolderSurvive() {
        AcquireOptions acquireOptions = new AcquireOptions(Duration.ofMillis(100), Contender.WHILE_VANISHED, false);
        KeyResumeState note = new KeyResumeState(
                ID,
                acquireOptions,
                Caller.IDENTIFIED_BY_LEASE_ID_ONLY,
                Instant.EPOCH,
                acquireOptions.leaseDuration(),
                Tick.of(0),
                true,
                Optional.empty(),
                Optional.empty());

        assertThat(KeyResumeState.parse(note.serialize())).isEqualTo(note);
    }

    @ParameterizedTest
    @CsvSource({
        "version=1, version=2",
        "version=1, version=3",
        "lease=PT30S, lease=30",
        "renewedAt=3, renewedAt=",
        "known=false, ''",
        "caller=REQUEST, caller=LATER",
        "digest=0, digest=",
        "leaving=MAX_HOLD, leaving=LATER"
    })
    void noteThatThisVersionDoesNotUnderstandIsRefused(String field, String instead) {
        assertThatThrownBy(() -> KeyResumeState.parse(VERSION_1.replace(field, instead)))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageNotContaining(ID);
    }

    @ParameterizedTest
    @ValueSource(strings = {"order-7", "a+b c", "100%25", "a/b#1", "größe ☃"})
    void keyIsReadFromItsNameOnTheNodes(String text) {
        assertThat(Key.fromEncoded(new Key(text).encoded()).text()).isEqualTo(text);
    }

    @Test
    void keyOfAGroupHasItsOwnVersion() {
        String text = VERSION_1.replace("version=1", "version=2") + " group=g groupSize=3";

        assertThat(KeyResumeState.parse(text).group()).hasValue(new KeyResumeState.GroupRef("g", 3));
        assertThat(KeyResumeState.parse(text).serialize()).isEqualTo(text);
    }
}
