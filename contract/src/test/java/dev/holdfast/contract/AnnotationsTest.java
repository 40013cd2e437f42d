package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the texts that operator and sidecar exchange in a pod. */
class AnnotationsTest {

    @Test
    void textsAreThoseOfTheLastRelease() {
        assertThat(new HoldReport(7, 0).annotation()).isEqualTo("7");
        assertThat(new HoldReport(7, 2).annotation()).isEqualTo("7 2");
        assertThat(new HoldReport(7, 0).message("orders")).isEqualTo("holds orders with fencing token 7");
        assertThat(new HoldReport(7, 2).message("orders")).isEqualTo("holds orders in slot 2 with fencing token 7");
        assertThat(new ResignRequest(7, "web-1").text()).isEqualTo("7 web-1");
    }

    @Test
    void eachSideReadsWhatTheOtherWrites() {
        Random random = new Random(33);
        for (int i = 0; i < 1000; i++) {
            HoldReport report = new HoldReport(random.nextLong(1L << random.nextInt(1, 53)), random.nextInt(50));
            ResignRequest request = new ResignRequest(report.token(), "web." + i);

            assertThat(HoldReport.inAnnotation(report.annotation())).contains(report);
            assertThat(HoldReport.parseFromMessage(report.message("lock-" + i))).contains(report);
            assertThat(ResignRequest.parse(request.text())).contains(request);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "-7", "7 ", "7 Web", "web-1 7", "99999999999999999999", "99999999999999999999 web"})
    void otherTextsMeanNothing(String text) {
        assertThat(HoldReport.inAnnotation(text)).isEmpty();
        assertThat(HoldReport.parseFromMessage(text)).isEmpty();
        assertThat(ResignRequest.parse(text)).isEmpty();
    }
}
