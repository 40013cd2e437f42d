/** Locks and leader election on independent Redis nodes. */
@SuppressWarnings("requires-transitive-automatic") // Programs that require this module may read Jedis too.
module holdfast.redlock {
    requires transitive redis.clients.jedis;
    requires static org.jspecify;

    // Dependencies of Jedis, which is an automatic module and cannot declare them itself.
    requires org.apache.commons.pool2;
    requires org.slf4j;

    exports dev.holdfast.redlock;
    exports dev.holdfast.redlock.election;
    exports dev.holdfast.redlock.redis;
}
