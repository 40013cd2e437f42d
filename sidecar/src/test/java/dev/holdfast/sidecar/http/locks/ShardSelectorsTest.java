package dev.holdfast.sidecar.http.locks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile;
import java.math.BigInteger;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class ShardSelectorsTest {

    private static final Pattern RANGE =
            Pattern.compile("shardRange\\(object\\.metadata\\.uid, '0x([0-9a-f]{16})', '0x([0-9a-f]{16}|10{16})'\\)");

    @Test
    void rangesOfEachCountAreEvenAndCoverEachHashOnce() {
        BigInteger hashes = BigInteger.TWO.pow(64);
        for (int count = 2; count <= LockFile.MAX_SHARDS; count++) {
            List<String> selectors = ShardSelectors.of(count);
            BigInteger share = hashes.divide(BigInteger.valueOf(count));
            BigInteger covered = BigInteger.ZERO;
            for (String selector : selectors) {
                Matcher range = RANGE.matcher(selector);
                assertThat(range.matches()).as(selector).isTrue();
                assertThat(new BigInteger(range.group(1), 16)).as(selector).isEqualTo(covered);
                BigInteger end = new BigInteger(range.group(2), 16);
                assertThat(end.subtract(covered)).as(selector).isBetween(share, share.add(BigInteger.ONE));
                covered = end;
            }
            assertThat(selectors).hasSize(count);
            assertThat(covered).isEqualTo(hashes);
        }
    }
}
