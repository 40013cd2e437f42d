package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A Redis node starts with the data that a released version has stored, and votes on. The data contains wall times at
 * which Redis deletes entries. In a copy, this test moves all of them by the time that has passed since the data was
 * taken. It changes nothing else.
 */
@Timeout(60)
@EnabledIf(value = "canReadTheData", disabledReason = "needs Redis 7 as redis-server on the PATH")
@ParameterizedClass
@MethodSource("versions")
class ReleasedNodeDataTest {

    private static final Duration MAX_LEASE = Duration.ofMinutes(10);

    private static final Pattern DELETED_AT =
            Pattern.compile("((?:PXAT|PEXPIREAT\r\n\\$\\d+\r\n[^\r]+)\r\n\\$13\r\n)(\\d{13})");

    private final SkippingClock clock = new SkippingClock();
    private final NodeData data;
    private RedisProcess server;
    private InternalRedlock redlock;
    private long largestToken;

    /**
     * What a version has stored.
     *
     * @param uid of the node set
     * @param takenAt the wall time in milliseconds at which {@code order-7} had as much time left as {@code keys.txt} says
     * @param keeper the pod that holds {@code order-7}
     * @param entries those of all locks, keys and shards
     */
    record NodeData(String version, String uid, long takenAt, String keeper, List<Reply.Observed> entries) {

        Path file(String name) {
            return Path.of("..", "compatibility", version, "redis-node", name);
        }

        @Override
        public String toString() {
            return version;
        }
    }

    ReleasedNodeDataTest(NodeData data) {
        this.data = data;
    }

    static List<NodeData> versions() {
        return List.of(format1(), format2(), format3(), format4());
    }

    private static NodeData format1() {
        String keeper = "Uosah79-VEd0Ep5q4Q32hw.";
        return new NodeData(
                "6b8e1d52",
                "391865e3-e1d9-499e-89ce-1129a7b7ab43",
                1_798_026_800_753L - 11_970_190,
                "keeper-6dd7dbbc8d-ts47w",
                List.of(
                        entry(1798014802227046L, "!", 1798101203054L, 86_400_000),
                        entry(1798014800752225L, keeper + "9@keeper-6dd7dbbc8d-ts47w", 1, 600_000),
                        entry(1798014803816894L, "-", 0, 0),
                        entry(1798014644275448L, keeper + "8@keeper-6dd7dbbc8d-ts47w", 18, 30_000),
                        entry(1798014643647213L, keeper + "7@keeper-6dd7dbbc8d-ts47w", 18, 30_000),
                        entry(1798014677145238L, "uFfi849e5_ODLkeYDVy8Ww.6@keeper-6dd7dbbc8d-5vdxf", 1, 30_000)));
    }

    private static NodeData format2() {
        String keeper = "RvKr1K2DDwE2TQL0Bpg_Aw.";
        String other = "zLNFyM2yz7Xb9i4V6tbtwQ.";
        return new NodeData(
                "538a5c76",
                "c3cf05a1-6a59-4afb-9adc-5f2dc03e0864",
                1_798_433_498_321L - 11_998_307,
                "keeper-5ffd6f98f9-h6v6q",
                List.of(
                        entry(1798421498653697L, "!", 1798507898912L, 86_400_000),
                        entry(1798421480266224L, "-", 0, 0),
                        entry(1798421498316065L, keeper + "o@keeper-5ffd6f98f9-h6v6q", 1, 600_000),
                        entry(1798421475955731L, "!", 1798421539169L, 60_000),
                        entry(1798421499200069L, "-", 0, 0),
                        entry(1798421461953794L, other + "b@keeper-5ffd6f98f9-2r887", 4, 30_000),
                        entry(1798421462000133L, other + "e@keeper-5ffd6f98f9-2r887", 4, 30_000),
                        entry(1798421475139499L, keeper + "m@keeper-5ffd6f98f9-h6v6q", 3, 30_000),
                        entry(1798421475149814L, keeper + "n@keeper-5ffd6f98f9-h6v6q", 3, 30_000),
                        entry(1798421468891587L, keeper + "l@keeper-5ffd6f98f9-h6v6q", 4, 30_000),
                        entry(1798421465881811L, keeper + "8@keeper-5ffd6f98f9-h6v6q", 4, 30_000),
                        entry(1798421460878456L, other + "6@keeper-5ffd6f98f9-2r887", 4, 30_000)));
    }

    private static NodeData format3() {
        String keeper = "dJ6pdkzl4zLqFPy5j6cjbg.";
        String other = "fGsbYz4dghldLRWqvs4q-Q.";
        return new NodeData(
                "fe749976",
                "f25b0206-e1ef-4aef-afb8-c420de0bacd2",
                1_798_677_484_487L - 11_999_009,
                "keeper-5ffd6f98f9-qsdnq",
                List.of(
                        entry(1798665465096521L, "-", 0, 0),
                        entry(1798665465105500L, "-", 0, 0),
                        entry(1798665481951858L, "!", 1798751882848L, 86_400_000),
                        entry(1798665481367636L, keeper + "s@keeper-5ffd6f98f9-qsdnq", 1, 600_000),
                        entry(1798665481377753L, keeper + "t@keeper-5ffd6f98f9-qsdnq", 1, 600_000),
                        entry(1798665484475286L, keeper + "w@keeper-5ffd6f98f9-qsdnq", 1, 600_000),
                        entry(1798665470647171L, "-", 0, 0),
                        entry(1798665483458085L, "-", 0, 0),
                        entry(1798665471716089L, "-", 0, 0),
                        entry(1798665423242271L, keeper + "c@keeper-5ffd6f98f9-qsdnq", 7, 30_000),
                        entry(1798665423259367L, keeper + "i@keeper-5ffd6f98f9-qsdnq", 7, 30_000),
                        entry(1798665434462328L, other + "m@keeper-5ffd6f98f9-qtrn4", 6, 30_000),
                        entry(1798665434457789L, other + "l@keeper-5ffd6f98f9-qtrn4", 6, 30_000),
                        entry(1798665421022641L, keeper + "8@keeper-5ffd6f98f9-qsdnq", 7, 30_000),
                        entry(1798665421011838L, keeper + "7@keeper-5ffd6f98f9-qsdnq", 7, 30_000),
                        entry(1798665423420054L, other + "7@keeper-5ffd6f98f9-qtrn4", 7, 30_000)));
    }

    private static NodeData format4() {
        String keeper = "0X6IKOTPIJoT9ibnbjfNlA.";
        String other = "JEIXaI8nWFt1wyeXg2Ldpw.";
        return new NodeData(
                "eaf571bc",
                "ccc10fb7-5251-4930-8ff4-a4d4653cd33f",
                1_798_809_495_549L - 11_994_273,
                "keeper-7674f75d97-hb8nk",
                List.of(
                        entry(1798797492599754L, "!", 1798883893249L, 86_400_000),
                        entry(1798797443108307L, "-", 0, 0),
                        entry(1798797492055643L, keeper + "t@keeper-7674f75d97-hb8nk", 1, 600_000),
                        entry(1798797492059230L, keeper + "u@keeper-7674f75d97-hb8nk", 1, 600_000),
                        entry(1798797495547570L, keeper + "x@keeper-7674f75d97-hb8nk", 1, 600_000),
                        entry(1798797493990976L, "-", 0, 0),
                        entry(1798797425321472L, keeper + "c@keeper-7674f75d97-hb8nk", 8, 30_000),
                        entry(1798797425322210L, keeper + "f@keeper-7674f75d97-hb8nk", 8, 30_000),
                        entry(1798797451303152L, other + "m@keeper-7674f75d97-mbv7b", 5, 30_000),
                        entry(1798797451302469L, other + "l@keeper-7674f75d97-mbv7b", 5, 30_000),
                        entry(1798797422177587L, keeper + "7@keeper-7674f75d97-hb8nk", 8, 30_000),
                        entry(1798797431833951L, other + "7@keeper-7674f75d97-mbv7b", 7, 30_000),
                        entry(1798797422215867L, keeper + "8@keeper-7674f75d97-hb8nk", 8, 30_000)));
    }

    static boolean canReadTheData() {
        return RedisProcess.installedExecutable()
                .map(server -> CommandLine.of(server.toString(), "--version").run())
                .filter(version -> version.succeeded() && !version.output().contains("v=6."))
                .isPresent();
    }

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        long moved = System.currentTimeMillis() - data.takenAt();
        Path copy = Files.createDirectory(directory.resolve("appendonlydir"));
        try (Stream<Path> files = Files.list(data.file("appendonlydir"))) {
            for (Path file : files.toList()) {
                String text = Files.readString(file, StandardCharsets.ISO_8859_1);
                String now = DELETED_AT
                        .matcher(text)
                        .replaceAll(
                                time -> time.group(1).replace("$", "\\$") + (Long.parseLong(time.group(2)) + moved));
                Files.writeString(copy.resolve(file.getFileName().toString()), now, StandardCharsets.ISO_8859_1);
            }
        }
        server = new RedisProcess(
                RedisProcess.installedExecutable().orElseThrow(),
                "--dir",
                directory.toString(),
                "--appendonly",
                "yes",
                "--appendfsync",
                "always");
        largestToken = Long.parseLong(stored(":max")[0]);
        NodeSet set = NodeSet.managed("kept", data.uid(), List.of(server.endpoint()), MAX_LEASE, true, Security.none());
        redlock = RedisEngines.open(set, Optional.empty(), "new", clock, RedlockObserver.NONE)
                .start();
        await().until(() -> redlock.nodeStatus().getFirst().state() == NodeStatus.State.VOTING);
    }

    @AfterEach
    void stop() {
        redlock.close();
        server.close();
    }

    /** The words of a value in {@code keys.txt}. */
    private String[] stored(String endOfKey) throws IOException {
        return Files.readAllLines(data.file("keys.txt")).stream()
                .map(line -> line.split(" \\| ", -1))
                .filter(fields -> fields[0].endsWith(endOfKey))
                .findFirst()
                .orElseThrow()[3]
                .split(" ", -1);
    }

    private Acquisition tryOnce(String key) {
        return tryOnce(Lock.key(key, Duration.ofSeconds(30)));
    }

    /** Returns the outcome of one attempt. The stored holders are long overdue, so a call would wait to take over. */
    private Acquisition tryOnce(Lock lock) {
        CompletableFuture<Acquisition> first = new CompletableFuture<>();
        CompletableFuture<Acquisition> last = new CompletableFuture<>();
        InternalContender contender = redlock.contend(lock, Duration.ZERO, new Contender.Listener() {
            @Override
            public void onRefusal(Acquisition refusal) {
                first.complete(refusal);
            }

            @Override
            public void onResult(Acquisition result) {
                first.complete(result);
                last.complete(result);
            }
        });
        contender.start();
        Acquisition outcome = first.join();
        contender.stopWaiting();
        last.join(); // By then, the engine has cached what the contender has seen.
        return outcome;
    }

    /** Otherwise it would wait for a quarantine of ten minutes. */
    @Test
    void nodeVotesAgainAtOnceAndTokensRise() throws Exception {
        for (String lock : List.of("orders/released", "orders/unknown", "another")) {
            assertThat(tryOnce(lock)).isInstanceOfSatisfying(Acquisition.Acquired.class, acquired -> {
                assertThat(acquired.lease().fencingToken()).isGreaterThan(largestToken);
                largestToken = acquired.lease().fencingToken();
            });
        }
        assertThat(redlock.nodeStatus().getFirst().recoveredByClock()).isZero();
    }

    @Test
    void heldKeyIsRefusedUntilItsLeaseEnds() throws Exception {
        Holder keeper = new Holder(data.keeper(), Long.parseLong(stored("order-7")[0]));
        for (Duration step : List.of(Duration.ZERO, MAX_LEASE.minusSeconds(5))) {
            clock.skip(step);
            assertThat(tryOnce("orders/order-7"))
                    .isInstanceOfSatisfying(
                            Acquisition.HeldByAnother.class,
                            held -> assertThat(held.holder()).isEqualTo(keeper));
        }

        clock.skip(MAX_LEASE.dividedBy(10)); // More than clocks may differ.

        assertThat(tryOnce("orders/order-7"))
                .isInstanceOfSatisfying(
                        Acquisition.Acquired.class,
                        acquired -> assertThat(acquired.lease().fencingToken()).isGreaterThan(largestToken));
    }

    /** Shards and slots have the entries {@code lock#1}, {@code lock#2} and so on. */
    @Test
    void eachHeldLockSlotAndShardIsRefused() throws Exception {
        List<String[]> held = Files.readAllLines(data.file("keys.txt")).stream()
                .filter(line -> line.contains(":lock:") && line.contains(" | pttl -1 | "))
                .map(line -> line.split(":lock:| \\| | ", -1))
                .toList();

        assertThat(held).isNotEmpty();
        for (String[] words : held) {
            Holder holder = new Holder(words[6].substring(words[6].indexOf('@') + 1), Long.parseLong(words[5]));
            assertThat(tryOnce(Lock.named(words[1], Duration.ofSeconds(30))))
                    .as(words[1])
                    .isInstanceOfSatisfying(
                            Acquisition.HeldByAnother.class,
                            refusal -> assertThat(refusal.holder()).isEqualTo(holder));
        }
    }

    @Test
    void keyStaysKeptAfterKeepFor() throws Exception {
        assertThat(tryOnce("orders/daily/report")).isInstanceOf(Acquisition.Kept.class);
        clock.skip(MAX_LEASE.multipliedBy(2));
        assertThat(tryOnce("orders/daily/report")).isInstanceOf(Acquisition.Kept.class);
    }

    /** Waiters read the entries themselves, as they are published. */
    @Test
    void everyEntryIsParsed() throws Exception {
        List<Reply.Observed> entries = Files.readAllLines(data.file("keys.txt")).stream()
                .filter(line -> line.contains(":lock:"))
                .map(line -> line.substring(line.lastIndexOf(" | ") + 3).getBytes(StandardCharsets.UTF_8))
                .map(entry -> Replies.parseNotification(List.of(new byte[0], new byte[0], entry))
                        .orElseThrow())
                .toList();

        assertThat(entries).containsExactlyElementsOf(data.entries());
    }

    private static Reply.Observed entry(long number, String attempt, long sequenceNumber, long leaseMillis) {
        return new Reply.Observed(new LockRecord(attempt, sequenceNumber, leaseMillis), number, 0);
    }
}
