package dev.holdfast.operator.webhook;

import dev.holdfast.operator.http.Exchange;
import dev.holdfast.operator.webhook.AdmissionHandler.Answer;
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
final class Reviews {
    private static final Logger log = LoggerFactory.getLogger(Reviews.class);

    /** The estimated memory above which a review counts as large. A typical pod's review needs a tenth of this. */
    private static final long LARGE = 1L << 20;

    private final Vertx vertx;
    private final AdmissionHandler handler;

    /** Large reviews have their own queue and budget, so that they do not delay typical pods. */
    private final Lane large = new Lane(8, ReviewSize.LARGEST);

    private final Lane small = new Lane(64, 8 * LARGE);

    Reviews(Vertx vertx, AdmissionHandler handler) {
        this.vertx = vertx;
        this.handler = handler;
    }

    /** Processes a request whose body has been received, either now or when capacity is free. */
    void add(Exchange exchange) {
        assert Context.isOnEventLoopThread();
        switch (ReviewSize.of(exchange.peekBody())) {
            case ReviewSize.Fits(long memory) -> (memory > LARGE ? large : small).add(new Waiting(exchange, memory));
            case ReviewSize.Refused(String reason) -> exchange.reject(400, reason);
        }
    }

    private Answer answer(byte[] body) {
        try {
            return handler.handle(body);
        } catch (RuntimeException | StackOverflowError e) {
            log.atError().setCause(e).log("a review was not answered");
            return Answer.refusal(500, "the operator's log says what went wrong");
        }
    }

    private record Waiting(Exchange exchange, long memory) {}

    /** A queue of reviews with its own limits on concurrency and memory. */
    private final class Lane {
        /** The queued reviews by client address, in round-robin order. */
        private final SequencedMap<InetAddress, Queue<Waiting>> waiting = new LinkedHashMap<>();

        private int freePlaces;
        private long freeMemory;

        Lane(int places, long memory) {
            this.freePlaces = places;
            this.freeMemory = memory;
        }

        void add(Waiting review) {
            waiting.computeIfAbsent(review.exchange().peer(), _ -> new ArrayDeque<>())
                    .add(review);
            startThoseThatFit();
        }

        private void startThoseThatFit() {
            waiting.values()
                    .forEach(ofPeer -> ofPeer.removeIf(it -> it.exchange().isFinished()));
            waiting.values().removeIf(Queue::isEmpty);
            while (freePlaces > 0 && !waiting.isEmpty()) {
                Map.Entry<InetAddress, Queue<Waiting>> next = waiting.firstEntry();
                Queue<Waiting> ofPeer = next.getValue();
                if (ofPeer.element().memory() > freeMemory) {
                    return;
                }
                start(ofPeer.remove());
                waiting.remove(next.getKey());
                if (!ofPeer.isEmpty()) {
                    waiting.put(next.getKey(), ofPeer);
                }
            }
        }

        /**
         * Runs a review on its own thread, because it may block. It keeps its share of the budget until it finishes,
         * even if the client disconnects.
         */
        private void start(Waiting review) {
            freePlaces--;
            freeMemory -= review.memory();
            Context eventLoop = vertx.getOrCreateContext();
            byte[] body = review.exchange().takeBody();
            Thread.ofVirtual().name("review").start(() -> {
                Answer answer = answer(body);
                eventLoop.runOnContext(_ -> finish(review, answer));
            });
        }

        private void finish(Waiting review, Answer answer) {
            freePlaces++;
            freeMemory += review.memory();
            startThoseThatFit();
            review.exchange().respond(answer.status(), answer.contentType(), answer.body());
        }
    }
}
