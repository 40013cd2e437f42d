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
 * Runs complete reviews, as many at a time as fit into memory. The others wait, and the addresses of their callers take
 * turns. The port bounds how many wait, and for how long. Use it on the event loop only.
 */
final class Reviews {
    private static final Logger log = LoggerFactory.getLogger(Reviews.class);

    /** A review that may need more memory is large. That of a usual pod needs a tenth of it. */
    private static final long LARGE = 1L << 20;

    private final Vertx vertx;
    private final AdmissionHandler handler;

    /** Large reviews have a lane of their own, so that they delay no usual pod. */
    private final Lane large = new Lane(8, ReviewSize.LARGEST);

    private final Lane small = new Lane(64, 8 * LARGE);

    Reviews(Vertx vertx, AdmissionHandler handler) {
        this.vertx = vertx;
        this.handler = handler;
    }

    /** Answers a request whose body is complete, now or when it is its turn. */
    void add(Exchange exchange) {
        assert Context.isOnEventLoopThread();
        switch (ReviewSize.of(exchange.peekBody())) {
            case ReviewSize.Fits(long memory) -> (memory > LARGE ? large : small).add(new Waiting(exchange, memory));
            case ReviewSize.Refused(String reason) -> exchange.refuse(400, reason);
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

    private final class Lane {
        /** The first address is next. */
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
                    .forEach(ofPeer -> ofPeer.removeIf(it -> it.exchange().isOver()));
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

        /** On a thread of its own, because it may block. It keeps its place even if its caller hangs up. */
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
            review.exchange().answer(answer.status(), answer.contentType(), answer.body());
        }
    }
}
