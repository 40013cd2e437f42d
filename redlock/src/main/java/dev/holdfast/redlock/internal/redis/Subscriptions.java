package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import redis.clients.jedis.Protocol.Command;

/**
 * The Pub/Sub channels to which this process subscribes on one Redis node, and their observers. Not thread-safe: only
 * the serial executor of that node's {@link RedisLockNode} uses it.
 */
final class Subscriptions {

    private final Map<String, Channel> channelsByName = new HashMap<>();
    private final BiConsumer<Command, String> sendCommand;
    private final Consumer<Runnable> callbackScheduler;

    /** The callbacks of one subscriber. See {@link LockNode#subscribe}. */
    record Observer(Runnable onPossiblyMissedChange, Consumer<Reply.Observed> onChange) {}

    private static final class Channel {
        private final List<Observer> observers = new ArrayList<>(1);
        private boolean isSubscriptionConfirmed;
    }

    /**
     * Creates an empty set of subscriptions.
     *
     * @param sendCommand sends SUBSCRIBE or UNSUBSCRIBE for a channel, if there is a connection
     * @param callbackScheduler runs an observer's callback after the current task
     */
    Subscriptions(BiConsumer<Command, String> sendCommand, Consumer<Runnable> callbackScheduler) {
        this.sendCommand = sendCommand;
        this.callbackScheduler = callbackScheduler;
    }

    void addObserver(String name, Observer observer) {
        Channel channel = channelsByName.get(name);
        if (channel == null) {
            channel = new Channel();
            channelsByName.put(name, channel);
            sendCommand.accept(Command.SUBSCRIBE, name);
        } else if (channel.isSubscriptionConfirmed) {
            callbackScheduler.accept(observer.onPossiblyMissedChange);
        }
        channel.observers.add(observer);
    }

    void removeObserver(String name, Observer observer) {
        Channel channel = channelsByName.get(name);
        if (channel != null && channel.observers.remove(observer) && channel.observers.isEmpty()) {
            channelsByName.remove(name);
            sendCommand.accept(Command.UNSUBSCRIBE, name);
        }
    }

    void onConnected() {
        channelsByName.keySet().forEach(name -> sendCommand.accept(Command.SUBSCRIBE, name));
    }

    void onDisconnected() {
        channelsByName.values().forEach(channel -> channel.isSubscriptionConfirmed = false);
    }

    void onMessage(String kind, String name, List<?> message) {
        Channel channel = channelsByName.get(name);
        if (channel == null || kind.equals("unsubscribe")) {
            return;
        }
        boolean isConfirmation = kind.equals("subscribe");
        channel.isSubscriptionConfirmed |= isConfirmation;
        // A message is only a hint. If it cannot be parsed, the observers learn only that something has changed, and
        // poll.
        Optional<Reply.Observed> change = isConfirmation ? Optional.empty() : Replies.parseNotification(message);
        for (Observer observer : channel.observers) {
            callbackScheduler.accept(change.<Runnable>map(seen -> () -> observer.onChange.accept(seen))
                    .orElse(observer.onPossiblyMissedChange));
        }
    }
}
