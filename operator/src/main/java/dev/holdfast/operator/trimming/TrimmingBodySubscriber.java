package dev.holdfast.operator.trimming;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A body subscriber that trims a JSON response as it arrives, and forwards the result. */
final class TrimmingBodySubscriber<T> implements BodySubscriber<T> {

    private final ResponseTrimmer trimmer;
    private final BodySubscriber<T> delegate;
    private Flow.@Nullable Subscription subscription;

    TrimmingBodySubscriber(ResponseTrimmer trimmer, BodySubscriber<T> delegate) {
        this.trimmer = trimmer;
        this.delegate = delegate;
    }

    @Override
    public CompletionStage<T> getBody() {
        return delegate.getBody();
    }

    @Override
    public void onSubscribe(Flow.Subscription started) {
        subscription = started;
        delegate.onSubscribe(started);
    }

    @Override
    public void onNext(List<ByteBuffer> parts) {
        Flow.Subscription source = Objects.requireNonNull(subscription);
        String documents;
        try {
            documents = parts.stream().map(trimmer::read).collect(Collectors.joining());
        } catch (RuntimeException e) {
            source.cancel();
            delegate.onError(new IOException("the answer is no JSON", e));
            return;
        }
        if (documents.isEmpty()) {
            source.request(1);
        } else {
            delegate.onNext(List.of(ByteBuffer.wrap(documents.getBytes(UTF_8))));
        }
    }

    @Override
    public void onError(Throwable failure) {
        delegate.onError(failure);
    }

    @Override
    public void onComplete() {
        if (trimmer.hasIncompleteDocument()) {
            // Fail the response, because an empty body would be taken for an object that does not exist.
            delegate.onError(new IOException("the answer ends within an object"));
        } else {
            delegate.onComplete();
        }
    }
}
