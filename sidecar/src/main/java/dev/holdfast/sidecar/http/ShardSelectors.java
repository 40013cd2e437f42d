package dev.holdfast.sidecar.http;

import java.math.BigInteger;
import java.util.List;
import java.util.stream.IntStream;

/** The selectors with which a controller lists and watches only the objects of one shard (KEP-5866). */
final class ShardSelectors {

    private static final int DIGITS = 16;

    /** The API server hashes a field to 64 bits. A range includes its start, and excludes its end. */
    private static final BigInteger HASHES = BigInteger.ONE.shiftLeft(Long.SIZE);

    private ShardSelectors() {}

    /** The selector of each shard, by its number. Each hash is in exactly one range. */
    static List<String> of(int count) {
        return IntStream.range(0, count)
                .mapToObj(shard -> "shardRange(object.metadata.uid, '" + start(shard, count) + "', '"
                        + start(shard + 1, count) + "')")
                .toList();
    }

    private static String start(int shard, int count) {
        String digits = HASHES.multiply(BigInteger.valueOf(shard))
                .divide(BigInteger.valueOf(count))
                .toString(16);
        return "0x" + "0".repeat(Math.max(0, DIGITS - digits.length())) + digits;
    }
}
