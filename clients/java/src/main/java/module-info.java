/*
 * Keys, leadership and shards from the Holdfast sidecar of a pod.
 *
 * Released programs know this jar as an automatic module. So it keeps that name, and is open to reflection.
 */
open module holdfast.client {
    requires java.net.http;
    requires static org.jspecify;

    exports dev.holdfast.client;
}
