/*
 * Keys, leadership and shards from the Holdfast sidecar of a pod.
 *
 * Earlier releases of this jar were automatic modules. For compatibility, the module keeps that name and stays open to
 * reflection.
 */
open module holdfast.client {
    requires java.net.http;
    requires static org.jspecify;

    exports dev.holdfast.client;
}
