/**
 * Locks and leader election on independent Redis nodes.
 *
 * <p>Released programs know this jar as an automatic module. So it keeps that name, and is open to reflection.
 */
@SuppressWarnings("requires-transitive-automatic") // As an automatic module, this one let its users read Jedis.
open module holdfast.redlock {
    requires transitive redis.clients.jedis;
    requires static org.jspecify;

    // Jedis is an automatic module, which cannot say that it needs these.
    requires org.apache.commons.pool2;
    requires org.slf4j;

    exports dev.holdfast.redlock;
    exports dev.holdfast.redlock.election;
    exports dev.holdfast.redlock.redis;
}
