package dev.holdfast.shedlock;

import static org.awaitility.Awaitility.await;

import java.text.MessageFormat;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Collects the provider's messages of all levels, until it is closed. */
final class ProviderLog implements AutoCloseable {

    private final Logger logger = Logger.getLogger(HoldfastLockProvider.class.getName());
    private final List<String> messages = new CopyOnWriteArrayList<>();

    ProviderLog() {
        logger.setLevel(Level.ALL);
        logger.setFilter(entry -> messages.add(MessageFormat.format(entry.getMessage(), entry.getParameters())));
    }

    long count(String text) {
        return messages.stream().filter(message -> message.contains(text)).count();
    }

    void awaitMessage(String text) {
        await(text).atMost(Duration.ofSeconds(40)).until(() -> count(text) > 0);
    }

    @Override
    public void close() {
        logger.setFilter(null);
        logger.setLevel(null);
    }
}
