package dev.holdfast.sidecar.http.locks;

import java.math.BigInteger;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Builds the shard selectors (KEP-5866) with which a Kubernetes controller lists and watches only the objects of one
 * shard.
 */
final class ShardSelectors {

    private static final int HASH_HEX_DIGIT_COUNT = 16;

    /**
     * The number of possible hash values, which is 2 to the power of 64, because the API server hashes a field to 64
     * bits. Each shard gets a range of them that includes its start and excludes its end.
     */
    private static final BigInteger HASH_SPACE_SIZE = BigInteger.ONE.shiftLeft(Long.SIZE);

    private ShardSelectors() {}

    /** Returns one selector per shard, indexed by shard number. The ranges cover the hash space without overlap. */
    static List<String> of(int count) {
        return IntStream.range(0, count)
                .mapToObj(shard -> "shardRange(object.metadata.uid, '" + rangeStart(shard, count) + "', '"
                        + rangeStart(shard + 1, count) + "')")
                .toList();
    }

    private static String rangeStart(int shard, int count) {
        String digits = HASH_SPACE_SIZE
                .multiply(BigInteger.valueOf(shard))
                .divide(BigInteger.valueOf(count))
                .toString(16);
        return "0x" + "0".repeat(Math.max(0, HASH_HEX_DIGIT_COUNT - digits.length())) + digits;
    }
}
