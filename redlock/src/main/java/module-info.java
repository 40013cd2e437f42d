/**
 * Locks and leader election on independent Redis nodes.
 *
 * <p>Earlier versions of this jar were an automatic module. For compatibility, this module keeps that name and is open
 * to reflection.
 */
@SuppressWarnings("requires-transitive-automatic") // The former automatic module also let its users read Jedis.
open module holdfast.redlock {
    requires transitive redis.clients.jedis;
    requires static org.jspecify;

    // Dependencies of Jedis, which is an automatic module and cannot declare them itself.
    requires org.apache.commons.pool2;
    requires org.slf4j;

    exports dev.holdfast.redlock;
    exports dev.holdfast.redlock.election;
    exports dev.holdfast.redlock.redis;
}
