package dev.holdfast.operator.lock;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;

/** The fake clock and the event log of a {@link TrafficSimulation}. The clock advances in whole seconds. */
final class Timeline extends Clock {

    private static final Instant START = Instant.parse("2026-01-01T01:00:00Z");

    private final List<String> eventLog = new ArrayList<>();
    private int second;

    void advance() {
        second++;
    }

    int second() {
        return second;
    }

    long nanos() {
        return Duration.ofSeconds(second).toNanos();
    }

    /** A second of the simulation as Kubernetes writes it. */
    static String timestamp(int second) {
        return START.plusSeconds(second).toString();
    }

    void logEvent(String event) {
        eventLog.add(second + " s: " + event);
    }

    String eventLog() {
        return String.join("\n", eventLog);
    }

    @Override
    public Instant instant() {
        return START.plusSeconds(second);
    }

    @Override
    public ZoneId getZone() {
        return ZoneOffset.UTC;
    }

    @Override
    public Clock withZone(ZoneId zone) {
        throw new UnsupportedOperationException();
    }
}
