package dev.holdfast.redlock.internal.store;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Records in a real file that another program changes. */
@EnabledOnOs(OS.LINUX)
class ShmFileTest {

    private static final int SIZE = 16 << 10;

    private final Path path;
    private final List<String> problems = new ArrayList<>();
    private final List<String> earlier = new ArrayList<>();
    private ShmFile shared;
    private LeaseFile file;

    ShmFileTest(@TempDir Path directory) throws IOException {
        path = directory.resolve("leases");
        open();
    }

    private void open() throws IOException {
        earlier.clear();
        shared = new ShmFile(
                path,
                SIZE,
                Clock.systemUTC(),
                old -> LeaseFile.read(old, FakeDirectory.CLOCKS, problems::add)
                        .forEach(record -> earlier.add(new String(record, ISO_8859_1))),
                problems::add);
        file = new LeaseFile(shared, FakeDirectory.CLOCKS, 7, problems::add);
    }

    /** Returns the records that the next process finds. */
    private List<String> restart() throws IOException {
        shared.close();
        open();
        return List.copyOf(earlier);
    }

    @AfterEach
    void close() throws IOException {
        shared.close();
    }

    private LeaseFile.FileEntry write(String record) {
        LeaseFile.FileEntry fileEntry = file.newFileEntry();
        fileEntry.write(record.getBytes(ISO_8859_1));
        return fileEntry;
    }

    /** The old copy has a lease that was released since. */
    private void damage(FileDamage damage) throws IOException {
        write("held");
        LeaseFile.FileEntry released = write("released".repeat(40));
        byte[] copy = Files.readAllBytes(path);
        released.erase();
        damage.applyTo(path, copy);
    }

    /** A full directory has no room for a second file, or for a larger one. */
    @Test
    void fileTakesItsRoomOnceAndTheNextProcessUsesItAgain() throws IOException {
        assertThat(path).hasSize(SIZE);
        Object inode = Files.getAttribute(path, "unix:ino");
        IntStream.range(0, 200).forEach(number -> write("record " + number));

        assertThat(restart()).hasSize(SIZE / 128 - 2).startsWith("record 0");
        assertThat(problems).singleElement().asString().contains("largest size");
        assertThat(path).hasSize(SIZE);
        assertThat(Files.getAttribute(path, "unix:ino")).isEqualTo(inode);
        assertThat(Files.getPosixFilePermissions(path)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    @ParameterizedTest
    @EnumSource
    void nextProcessFindsNothingInAChangedFileAndSavesAgain(FileDamage damage) throws IOException {
        damage(damage);

        assertThat(restart()).isEmpty();
        write("new");
        assertThat(restart()).containsExactly("new");
    }

    @ParameterizedTest
    @EnumSource
    void laterWritesDoNotMakeAChangedFileValid(FileDamage damage) throws IOException {
        damage(damage);

        write("later".repeat(200));

        assertThat(restart()).isEmpty();
    }

    @ParameterizedTest
    @EnumSource
    void repairWritesThePresentStateAgain(FileDamage damage) throws IOException {
        damage(damage);

        assertThat(file.repair()).isTrue();
        write("later");

        assertThat(restart()).containsExactly("held", "later");
    }

    @Test
    void repairFailsIfTheFileCannotBeCreated() throws IOException {
        Files.delete(path);
        Files.createDirectories(path.resolve("of the application"));

        assertThat(file.repair()).isFalse();
        write("later");

        assertThat(problems).singleElement().asString().contains("no longer saved");
    }

    @Test
    void linkToAFileOfTheApplicationIsNotFollowed() throws IOException {
        Path data = Files.writeString(path.resolveSibling("data"), "of the application");
        Files.delete(path);
        Files.createSymbolicLink(path, data);

        assertThat(restart()).isEmpty();

        assertThat(data).hasContent("of the application");
    }

    @Test
    void readingTheFileChangesNothing() throws IOException {
        write("held");

        Files.copy(path, path.resolveSibling("backup"));

        assertThat(restart()).containsExactly("held");
    }

    @Test
    void interruptedThreadDoesNotEndTheSaving() throws IOException {
        Thread.currentThread().interrupt();
        write("held");
        assertThat(Thread.interrupted()).isTrue();

        assertThat(restart()).containsExactly("held");
    }

    static LongStream seeds() {
        return LongStream.rangeClosed(1, 10);
    }

    /** In some rounds, a part of an old copy is written back while the process goes on. */
    @ParameterizedTest
    @MethodSource("seeds")
    void nextProcessFindsThePresentRecordsOrNone(long seed) throws IOException {
        Random random = new Random(seed);
        int ignored = 0;
        for (int round = 0; round < 20; round++) {
            List<LeaseFile.FileEntry> places =
                    IntStream.range(0, 8).mapToObj(_ -> file.newFileEntry()).toList();
            Map<Integer, String> present = new HashMap<>();
            change(places, present, random);
            byte[] copy = Files.readAllBytes(path);
            change(places, present, random);
            boolean isDamaged = round % 2 == 1;
            if (isDamaged) {
                try (RandomAccessFile open = new RandomAccessFile(path.toFile(), "rw")) {
                    int at = random.nextInt(2048);
                    open.seek(at);
                    open.write(copy, at, random.nextInt(SIZE - at));
                }
                change(places, present, random);
            }

            List<String> found = restart();

            if (isDamaged && found.isEmpty()) {
                ignored++;
            } else {
                assertThat(found).containsExactlyInAnyOrderElementsOf(present.values());
            }
        }
        assertThat(ignored).isPositive();
    }

    /** Ends with a write, so that there is a record. */
    private static void change(List<LeaseFile.FileEntry> places, Map<Integer, String> present, Random random) {
        for (int left = random.nextInt(10); left >= 0; left--) {
            int place = random.nextInt(places.size());
            if (left > 0 && random.nextInt(3) == 0) {
                places.get(place).erase();
                present.remove(place);
            } else {
                byte[] bytes = new byte[16 + random.nextInt(500)];
                random.nextBytes(bytes);
                places.get(place).write(bytes);
                present.put(place, new String(bytes, ISO_8859_1));
            }
        }
    }
}
