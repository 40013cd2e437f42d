package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.LockNode;
import dev.holdfast.redlock.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import redis.clients.jedis.Protocol.Command;

/**
 * The Pub/Sub channels to which this process subscribes on one Redis node, and their observers. Only that node's serial
 * tasks use it.
 */
final class Subscriptions {

    private final Map<String, Channel> channels = new HashMap<>();
    private final BiConsumer<Command, String> send;
    private final Consumer<Runnable> deliver;

    /** The callbacks of one subscriber. See {@link LockNode#subscribe}. */
    record Observer(Runnable missed, Consumer<Reply.Observed> onChange) {}

    private static final class Channel {
        private final List<Observer> observers = new ArrayList<>(1);
        private boolean active;
    }

    /**
     * Creates an empty set of subscriptions.
     *
     * @param send sends SUBSCRIBE or UNSUBSCRIBE for a channel, if there is a connection
     * @param deliver runs an observer's callback after the current task
     */
    Subscriptions(BiConsumer<Command, String> send, Consumer<Runnable> deliver) {
        this.send = send;
        this.deliver = deliver;
    }

    void join(String name, Observer observer) {
        Channel channel = channels.get(name);
        if (channel == null) {
            channel = new Channel();
            channels.put(name, channel);
            send.accept(Command.SUBSCRIBE, name);
        } else if (channel.active) {
            deliver.accept(observer.missed);
        }
        channel.observers.add(observer);
    }

    void leave(String name, Observer observer) {
        Channel channel = channels.get(name);
        if (channel != null && channel.observers.remove(observer) && channel.observers.isEmpty()) {
            channels.remove(name);
            send.accept(Command.UNSUBSCRIBE, name);
        }
    }

    void onConnected() {
        channels.keySet().forEach(name -> send.accept(Command.SUBSCRIBE, name));
    }

    void onDisconnected() {
        channels.values().forEach(channel -> channel.active = false);
    }

    void onMessage(String kind, String name, List<?> message) {
        Channel channel = channels.get(name);
        if (channel == null || kind.equals("unsubscribe")) {
            return;
        }
        boolean begins = kind.equals("subscribe");
        channel.active |= begins;
        // A message is only a hint. If it cannot be parsed, the observers learn only that something has changed, and
        // poll.
        Optional<Reply.Observed> change = begins ? Optional.empty() : Replies.change(message);
        for (Observer observer : channel.observers) {
            deliver.accept(change.<Runnable>map(seen -> () -> observer.onChange.accept(seen))
                    .orElse(observer.missed));
        }
    }
}
