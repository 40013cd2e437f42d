package dev.holdfast.operator.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.fabric8.kubernetes.api.model.StatusBuilder;
import io.fabric8.kubernetes.client.KubernetesClientException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ApplyErrorsTest {

    private final ApplyErrors errors = new ApplyErrors();

    private static KubernetesClientException answer(int code) {
        return new KubernetesClientException("answer " + code, code, null);
    }

    /** Code -1 means that there was no answer. */
    @ParameterizedTest
    @ValueSource(ints = {-1, 408, 429, 502, 503, 504})
    void aTemporaryErrorIsNotCollected(int code) {
        KubernetesClientException temporary = answer(code);

        assertThatThrownBy(() -> errors.applyOrThrowIfTransient("Secret", () -> {
                    throw temporary;
                }))
                .isSameAs(temporary);

        assertThat(errors.isEmpty()).isTrue();
    }

    /** An admission webhook of one namespace may never answer. The other namespaces must not wait for it. */
    @Test
    void anOptionalObjectNeverEndsTheReconciliation() {
        errors.applyAndRecordFailure("Secret", () -> {
            throw answer(-1);
        });

        assertThat(errors.joinedMessages()).startsWith("Secret not written, because the API server is busy");
    }

    @ParameterizedTest
    @CsvSource({"AlreadyExists, true", "Conflict, false"})
    void onlyAForeignObjectShouldBeDeleted(String reason, boolean isForeign) {
        errors.applyAndRecordFailure("Service", () -> {
            throw new KubernetesClientException(new StatusBuilder()
                    .withCode(409)
                    .withReason(reason)
                    .withMessage("no")
                    .build());
        });

        assertThat(errors.joinedMessages().contains("delete it")).isEqualTo(isForeign);
    }

    /** Code 500 also means that an admission webhook of the cluster does not answer. */
    @ParameterizedTest
    @ValueSource(ints = {400, 403, 409, 422, 500})
    void aRefusalIsCollected(int code) {
        errors.applyAndRecordFailure("Secret", () -> {
            throw answer(code);
        });

        assertThat(errors.joinedMessages()).startsWith("Secret refused: ").endsWith("answer " + code);
    }
}
