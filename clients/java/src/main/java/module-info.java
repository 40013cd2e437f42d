/* Keys, leadership and shards from the Holdfast sidecar of a pod. */
module holdfast.client {
    requires java.net.http;
    requires static org.jspecify;

    exports dev.holdfast.client;
}
