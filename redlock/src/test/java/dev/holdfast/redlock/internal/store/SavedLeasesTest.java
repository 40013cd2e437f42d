package dev.holdfast.redlock.internal.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.GrantedValidity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The real directory, with a made-up {@code /proc}. */
@DisabledOnOs(OS.WINDOWS)
class SavedLeasesTest {

    private static final String BOOT = "sys/kernel/random/boot_id";
    private static final String OFFSETS = "self/timens_offsets";

    private final Path directory;
    private final Path proc;
    private final List<String> problems = new ArrayList<>();

    SavedLeasesTest(@TempDir Path directory, @TempDir Path proc) {
        this.directory = directory;
        this.proc = proc;
    }

    @BeforeEach
    void boot() throws IOException {
        for (String file : List.of(BOOT, OFFSETS)) {
            Files.createDirectories(proc.resolve(file).getParent());
            Files.writeString(proc.resolve(file), "first");
        }
    }

    private Optional<SavedLeases> open() {
        return SavedLeases.open(directory, proc, problems::add);
    }

    private static void write(SavedLeases saved, int leases, String note) {
        Tick tick = Tick.of(0);
        var lease = new SavedLease(
                "n",
                "l".repeat(512),
                0,
                false,
                "a".repeat(300),
                1,
                1,
                1,
                1,
                tick,
                new GrantedValidity(tick, true),
                List.of(),
                Optional.empty(),
                note,
                Optional.empty());
        for (int i = 0; i < leases; i++) {
            saved.newFileEntry().write(lease.toBytes());
        }
    }

    private void leave(int leases, String note) {
        try (SavedLeases saved = open().orElseThrow()) {
            write(saved, leases, note);
        }
    }

    private int left() {
        try (SavedLeases saved = open().orElseThrow()) {
            return saved.take(_ -> true).size();
        }
    }

    @Test
    void thousandLeasesWithTheLongestNotesAreKept() throws IOException {
        leave(1000, "x".repeat(SavedLeases.MAX_NOTE_LENGTH));

        assertThat(left()).isEqualTo(1000);
        assertThat(left()).isEqualTo(1000);
        assertThat(problems).isEmpty();
        assertThat(Files.getPosixFilePermissions(directory.resolve("leases")))
                .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void fileStopsGrowingAtItsLargestSize() throws IOException {
        leave(3000, "x".repeat(SavedLeases.MAX_NOTE_LENGTH));

        assertThat(Files.size(directory.resolve("leases"))).isEqualTo(LeaseFile.MAX_FILE_BYTES);
        assertThat(problems).singleElement().asString().contains("largest size");
    }

    @Test
    void interruptedThreadDoesNotEndTheSaving() {
        try (SavedLeases saved = open().orElseThrow()) {
            Thread.currentThread().interrupt();
            write(saved, 20, "");
            assertThat(Thread.interrupted()).isTrue();
            write(saved, 20, "");
        }

        assertThat(left()).isGreaterThan(20);
    }

    @ParameterizedTest
    @ValueSource(strings = {BOOT, OFFSETS})
    void leasesOfOtherClocksAreIgnored(String file) throws IOException {
        leave(1, "");
        Files.writeString(proc.resolve(file), "second");

        assertThat(left()).isZero();
        assertThat(problems).singleElement().asString().contains("another boot");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "no leases"})
    void damagedFileIsReplaced(String content) throws IOException {
        Files.writeString(directory.resolve("leases"), content);
        Files.writeString(directory.resolve("leases.new"), content);

        leave(1, "");

        assertThat(left()).isOne();
        assertThat(problems).singleElement().asString().contains("damaged");
    }

    @Test
    void kernelWithoutTimeNamespacesIsEnough() throws IOException {
        Files.delete(proc.resolve(OFFSETS));
        leave(1, "");

        assertThat(left()).isOne();
    }

    @Test
    void nothingIsSavedWithoutTheIdOfTheBoot() throws IOException {
        Files.delete(proc.resolve(BOOT));

        assertThat(open()).isEmpty();
        assertThat(problems).singleElement().asString().contains("clocks");
    }

    @Test
    void nothingIsSavedWithoutTheDirectory() {
        assertThat(SavedLeases.open(directory.resolve("missing"), proc, problems::add))
                .isEmpty();
        assertThat(problems).singleElement().asString().contains("missing");
    }
}
