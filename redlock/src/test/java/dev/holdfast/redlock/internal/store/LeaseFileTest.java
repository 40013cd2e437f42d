package dev.holdfast.redlock.internal.store;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Acknowledgement;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.GrantedValidity;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The format of saved leases, after random writes that are complete, interrupted or damaged. */
class LeaseFileTest {

    private static final int STEPS = 150;

    private final FakeDirectory directory = new FakeDirectory();
    private final LeaseFile file = directory.newFile();
    private final List<LeaseFile.FileEntry> places =
            IntStream.range(0, 12).mapToObj(_ -> file.newFileEntry()).toList();
    private final Map<Integer, String> written = new HashMap<>();

    static LongStream seeds() {
        return LongStream.rangeClosed(1, 10);
    }

    /** Writes or erases one record. No two writes have the same bytes. */
    private void step(Random random) {
        int place = random.nextInt(places.size());
        if (random.nextInt(4) == 0) {
            places.get(place).erase();
            written.remove(place);
        } else {
            byte[] bytes = new byte[16 + random.nextInt(random.nextBoolean() ? 200 : 3000)];
            random.nextBytes(bytes);
            places.get(place).write(bytes);
            written.put(place, new String(bytes, ISO_8859_1));
        }
    }

    private Set<String> read(byte[] bytes) {
        return directory.read(bytes).stream()
                .map(record -> new String(record, ISO_8859_1))
                .collect(Collectors.toSet());
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void interruptedCallHasHappenedOrNot(long seed) {
        Random random = new Random(seed);
        for (int step = 0; step < STEPS; step++) {
            Set<String> before = Set.copyOf(written.values());
            byte[] old = directory.bytes();
            step(random);
            Set<String> after = Set.copyOf(written.values());
            byte[] done = directory.bytes();
            assertThat(read(done)).isEqualTo(after);

            // The stores into the new cell come in any order. Only then the old marker is erased.
            byte[] torn = Arrays.copyOf(old, done.length);
            ByteBuffer was = ByteBuffer.wrap(torn.clone());
            ByteBuffer is = ByteBuffer.wrap(done);
            double share = List.of(random.nextDouble(), 0.999, 1.0).get(step % 3);
            for (int at = 0; at < done.length; at++) {
                int cell = at / 128 * 128;
                boolean erases = at - cell < 8 && is.getLong(cell) == 0 && was.getLong(cell) != 0;
                torn[at] = !erases && random.nextDouble() < share ? done[at] : torn[at];
            }
            assertThat(read(torn)).isIn(before, after);
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void damageNeverBringsBackAnOutdatedRecord(long seed) {
        Random random = new Random(seed);
        int missed = 0;
        for (int step = 0; step < STEPS; step++) {
            step(random);
            byte[] bytes = directory.bytes();
            for (int flips = random.nextInt(20); flips >= 0; flips--) {
                int at = random.nextInt(bytes.length);
                // Every second one hits the head of a cell.
                bytes[flips % 2 == 0 ? at : at / 128 * 128 + at % 32] ^= (byte) (1 + random.nextInt(255));
            }
            Set<String> read = read(step % 5 == 0 ? Arrays.copyOf(bytes, random.nextInt(bytes.length)) : bytes);
            assertThat(written.values()).containsAll(read);
            missed += written.size() - read.size();
        }
        assertThat(missed).isPositive();
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void fullFileLosesRecordsButKeepsNoOutdatedOne(long seed) {
        directory.maxFileBytes = 8 << 10;
        Random random = new Random(seed);
        for (int step = 0; step < STEPS; step++) {
            step(random);
            assertThat(written.values()).containsAll(read(directory.bytes()));
        }
        assertThat(directory.problems).hasSize(1);
    }

    @Test
    void fileGrowsOnlyWithTheRecordsThatItHasAtOnce() {
        for (int lease = 0; lease < 10_000; lease++) {
            LeaseFile.FileEntry fileEntry = file.newFileEntry();
            fileEntry.write(new byte[500]);
            fileEntry.write(new byte[500]);
            fileEntry.erase();
        }

        assertThat(directory.bytes()).hasSize(4096);
    }

    @Test
    void fileOfAnotherVersionIsIgnored() {
        places.getFirst().write(new byte[1]);
        byte[] bytes = directory.bytes();
        ByteBuffer.wrap(bytes).putInt(8, LeaseFile.FORMAT_VERSION + 1);

        assertThat(read(bytes)).isEmpty();
        assertThat(directory.problems).singleElement().asString().contains("format is 2");
    }

    private static SavedLease lease() {
        Members members = new Members(List.of(new Member(7, "g"), Member.UNRECORDED));
        List<@Nullable Acknowledgement> acknowledged = new ArrayList<>();
        acknowledged.add(new Acknowledgement(new Tick(1, 2, 3), 4, new Voter(0, "g", members)));
        acknowledged.add(null);
        acknowledged.add(new Acknowledgement(new Tick(5, 6, 7), 8, null));
        return new SavedLease(
                "nodes",
                "lock",
                49,
                true,
                "p.1@a",
                9,
                10,
                11,
                12,
                new Tick(13, 14, 15),
                new GrantedValidity(new Tick(16, 17, 18), false),
                acknowledged,
                Optional.of(new Tick(19, 20, 21)),
                "é\0\n",
                Optional.empty());
    }

    @Test
    void leaseIsReadOnlyFromAllOfItsBytes() {
        byte[] bytes = lease().toBytes();

        assertThat(SavedLease.fromBytes(bytes)).contains(lease());
        assertThat(IntStream.rangeClosed(0, bytes.length + 1).filter(length -> length != bytes.length))
                .allMatch(length ->
                        SavedLease.fromBytes(Arrays.copyOf(bytes, length)).isEmpty());
    }

    /** A sidecar of another version reads the file after an upgrade in place. */
    @Test
    void formatChangesOnlyWithItsVersion() {
        places.getFirst().write(lease().toBytes());
        String digest = HexFormat.of().formatHex(SavedLeases.sha256(new String(directory.bytes(), ISO_8859_1)), 0, 8);

        assertThat(LeaseFile.FORMAT_VERSION + " " + digest).isEqualTo("1 2c7b1f60c4bad2c2");
    }
}
