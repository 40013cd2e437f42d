package dev.holdfast.local;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The objects of one kind, for lists and watches. No object is ever deleted, so a watch needs no log: it gets each object
 * that has changed after the version that it knows.
 */
final class ObjectFeed {
    private final Map<String, Versioned> objects = new LinkedHashMap<>();
    private long version;

    private record Versioned(ObjectNode object, long version) {}

    record Changed(List<ObjectNode> objects, long version) {}

    /** Keeps the object, which the caller must not change afterwards. */
    synchronized void put(ObjectNode object) {
        var uid = object.at("/metadata/uid").asText();
        var known = objects.get(uid);
        if (known == null || !known.object().equals(object)) {
            objects.put(uid, new Versioned(object, ++version));
            notifyAll();
        }
    }

    /** Version 0 gives all objects. They come in the order of their versions, so a watch can resume after any of them. */
    synchronized Changed after(long known) {
        var changed = objects.values().stream()
                .filter(each -> each.version() > known)
                .sorted((one, other) -> Long.compare(one.version(), other.version()))
                .map(each -> {
                    var copy = each.object().deepCopy();
                    copy.withObjectProperty("metadata").put("resourceVersion", Long.toString(each.version()));
                    return copy;
                })
                .toList();
        return new Changed(changed, version);
    }

    /** Returns no objects if none changes in time. */
    synchronized Changed await(long known, Duration patience) throws InterruptedException {
        long deadline = System.nanoTime() + patience.toNanos();
        while (version == known && deadline - System.nanoTime() > 0) {
            wait(Math.max(1, Duration.ofNanos(deadline - System.nanoTime()).toMillis()));
        }
        return after(known);
    }
}
