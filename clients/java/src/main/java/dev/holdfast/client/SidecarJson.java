package dev.holdfast.client;

import dev.holdfast.client.JsonReader.Value;
import dev.holdfast.client.Sidecar.Ending;
import dev.holdfast.client.Sidecar.PinTimes;
import dev.holdfast.client.Sidecar.Response.AssignedShard;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import dev.holdfast.client.Sidecar.Response.ShardAssignment;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Writes the fields of requests to the sidecar, and reads the bodies of its responses. */
final class SidecarJson {

    /** The shortest {@code pinFor} that the sidecar accepts. */
    private static final Duration MIN_PIN = Duration.ofMillis(100);

    private SidecarJson() {}

    static String pinTimesAsJsonFields(PinTimes times) {
        Duration atMost = times.atMost().compareTo(MIN_PIN) > 0 ? times.atMost() : MIN_PIN;
        return "\"pinFor\":\"" + atMost + "\",\"pinAtLeast\":\"" + times.atLeast() + '"';
    }

    static String waitOptionsAsJsonFields(WaitOptions waitOptions) {
        return (waitOptions.hasWaitForCondition()
                        ? "\"waitFor\":\"" + waitOptions.waitFor() + '"'
                        : "\"wait\":\"" + waitOptions.maxWait().toMillis() + "ms\"")
                + ",\"requestId\":\"" + waitOptions.requestId() + '"';
    }

    static Held parseHeld(Value json) {
        Value tokens = json.get("fencingTokens");
        return new Held(
                json.text("leaseId"),
                json.number("fencingToken"),
                (int) json.number("slot"),
                Duration.ofMillis(json.number("waitedMs")),
                Duration.ofMillis(json.number("validForMs")),
                json.text("handingOver").equals("true"),
                json.has("slot"),
                tokens.fields().keySet().stream().collect(Collectors.toMap(key -> key, tokens::number)),
                parseEnding(json.text("ending")));
    }

    private static Ending parseEnding(String word) {
        return switch (word) {
            case "" -> Ending.NONE;
            case "max-hold" -> Ending.MAX_HOLD;
            case "revoked" -> Ending.REVOKED;
            default -> Ending.OTHER;
        };
    }

    static NotHeld parseNotHeld(Value json) {
        return new NotHeld(json.text("detail"), json.number("keptForMs") > 0, parseEnding(json.text("reason")));
    }

    static ShardAssignment parseShardAssignment(Value json) {
        Map<Integer, AssignedShard> shards = new TreeMap<>();
        for (String list : List.of("shards", "leaving")) {
            for (Value shard : json.get(list).items()) {
                int slot = (int) shard.number("shard");
                Duration validFor = Duration.ofMillis(shard.number("validForMs"));
                Held held = new Held(
                        "", shard.number("fencingToken"), slot, Duration.ZERO, validFor, list.equals("leaving"));
                shards.put(slot, new AssignedShard(held, shard.text("shardSelector")));
            }
        }
        return new ShardAssignment((int) json.number("of"), shards, json.text("message"));
    }
}
