package dev.holdfast.operator.webhook;

import dev.holdfast.operator.http.Exchange;
import dev.holdfast.operator.webhook.AdmissionHandler.WebhookResponse;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import java.net.InetAddress;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Queue;
import java.util.SequencedMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Schedules fully received AdmissionReviews, running only as many at a time as fit into memory. The others are queued
 * and served round-robin by client address. The HTTP server limits how many can wait, and for how long. Confined to the
 * event loop.
 */
final class ReviewScheduler {
    private static final Logger log = LoggerFactory.getLogger(ReviewScheduler.class);

    /** The estimated memory above which a review counts as large. A typical pod's review needs a tenth of this. */
    private static final long MEMORY_BYTES_ABOVE_WHICH_REVIEW_IS_LARGE = 1L << 20;

    private final Vertx vertx;
    private final AdmissionHandler handler;

    /** Large reviews have their own queue and budget, so that they do not delay typical pods. */
    private final ReviewQueue largeReviews = new ReviewQueue(8, ReviewMemoryEstimate.MAX_MEMORY_BYTES);

    private final ReviewQueue smallReviews = new ReviewQueue(64, 8 * MEMORY_BYTES_ABOVE_WHICH_REVIEW_IS_LARGE);

    ReviewScheduler(Vertx vertx, AdmissionHandler handler) {
        this.vertx = vertx;
        this.handler = handler;
    }

    /** Processes a request whose body has been received, either now or when capacity is free. */
    void submit(Exchange exchange) {
        assert Context.isOnEventLoopThread();
        switch (ReviewMemoryEstimate.of(exchange.peekBody())) {
            case ReviewMemoryEstimate.Accepted(long memoryBytes) ->
                (memoryBytes > MEMORY_BYTES_ABOVE_WHICH_REVIEW_IS_LARGE ? largeReviews : smallReviews)
                        .submit(new PendingReview(exchange, memoryBytes));
            case ReviewMemoryEstimate.Rejected(String reason) -> exchange.reject(400, reason);
        }
    }

    private WebhookResponse handleReview(byte[] body) {
        try {
            return handler.handle(body);
        } catch (RuntimeException | StackOverflowError e) {
            log.atError().setCause(e).log("a review was not answered");
            return WebhookResponse.error(500, "the operator's log says what went wrong");
        }
    }

    private record PendingReview(Exchange exchange, long memoryBytes) {}

    /** A queue of reviews with its own limits on concurrency and memory. */
    private final class ReviewQueue {
        /** The queued reviews by client address, in round-robin order. */
        private final SequencedMap<InetAddress, Queue<PendingReview>> pendingByClient = new LinkedHashMap<>();

        private int freeConcurrencySlots;
        private long availableMemoryBytes;

        ReviewQueue(int maxConcurrent, long memoryBytes) {
            this.freeConcurrencySlots = maxConcurrent;
            this.availableMemoryBytes = memoryBytes;
        }

        void submit(PendingReview review) {
            pendingByClient
                    .computeIfAbsent(review.exchange().peer(), _ -> new ArrayDeque<>())
                    .add(review);
            startPendingReviews();
        }

        private void startPendingReviews() {
            pendingByClient
                    .values()
                    .forEach(clientQueue ->
                            clientQueue.removeIf(it -> it.exchange().isFinished()));
            pendingByClient.values().removeIf(Queue::isEmpty);
            while (freeConcurrencySlots > 0 && !pendingByClient.isEmpty()) {
                Map.Entry<InetAddress, Queue<PendingReview>> next = pendingByClient.firstEntry();
                Queue<PendingReview> clientQueue = next.getValue();
                if (clientQueue.element().memoryBytes() > availableMemoryBytes) {
                    return;
                }
                start(clientQueue.remove());
                pendingByClient.remove(next.getKey());
                if (!clientQueue.isEmpty()) {
                    pendingByClient.put(next.getKey(), clientQueue);
                }
            }
        }

        /**
         * Runs a review on its own thread, because it may block. It counts against the queue's concurrency and memory
         * limits until it finishes, even if the client disconnects.
         */
        private void start(PendingReview review) {
            freeConcurrencySlots--;
            availableMemoryBytes -= review.memoryBytes();
            Context eventLoop = vertx.getOrCreateContext();
            byte[] body = review.exchange().takeBody();
            Thread.ofVirtual().name("review").start(() -> {
                WebhookResponse webhookResponse = handleReview(body);
                eventLoop.runOnContext(_ -> finish(review, webhookResponse));
            });
        }

        private void finish(PendingReview review, WebhookResponse webhookResponse) {
            freeConcurrencySlots++;
            availableMemoryBytes += review.memoryBytes();
            startPendingReviews();
            review.exchange().respond(webhookResponse.status(), webhookResponse.contentType(), webhookResponse.body());
        }
    }
}
