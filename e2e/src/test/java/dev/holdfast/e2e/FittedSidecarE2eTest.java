package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Event;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Pods without any annotation for the sidecar work with its usual port, a LimitRange and a proxy. */
@OnCluster
@Tag("slice-webhook")
class FittedSidecarE2eTest extends NamespacePerExample {

    FittedSidecarE2eTest(Installation installation) {
        super(installation);
    }

    @Test
    void theApplicationReachesItsSidecarAndAWaitingPodNamesTheHolder() {
        createNamespace("fitted");
        // Nothing listens on the proxy's port in these pods.
        kube.apply("""
                apiVersion: v1
                kind: LimitRange
                metadata: {name: rules}
                spec:
                  limits:
                    - type: Container
                      min: {cpu: 100m, memory: 100Mi}
                      max: {cpu: "1", memory: 128Mi}
                      defaultRequest: {cpu: 250m}
                      maxLimitRequestRatio: {cpu: "4"}
                ---
                apiVersion: v1
                kind: ConfigMap
                metadata: {name: company}
                data: {http_proxy: "http://127.0.0.1:9", no_proxy: .svc}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: books}
                spec: {leaseDuration: 24s}
                """);

        applyPod("first");

        Site.eventually("the first pod listens on port 4040")
                .ignoreExceptions()
                .until(() -> kube.httpGet("first", 4040) != null);
        assertThat(kube.exec("first", "app", "sh", "-c", "echo $no_proxy")).isEqualTo(".svc,127.0.0.1\n");
        assertThat(Kube.json(kube.exec("first", "app", "sh", "-c", "curl -sSf \"$LOCK_URL\""))
                        .path("held")
                        .asBoolean())
                .isTrue();

        applyPod("second");

        Site.eventually("the Event of the second pod")
                .untilAsserted(() -> assertThat(events("second"))
                        .anyMatch(message -> message.startsWith("waits for lock books, held by pod first;")));
    }

    private void applyPod(String name) {
        // The namespace gets its ServiceAccount a moment after its creation.
        Site.eventually("the pod " + name)
                .ignoreExceptions()
                .untilAsserted(() -> kube.apply("""
                apiVersion: v1
                kind: Pod
                metadata:
                  name: %s
                  labels: {holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: books, holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop}
                spec:
                  restartPolicy: Never
                  terminationGracePeriodSeconds: 2
                  containers:
                    - name: app
                      image: %s
                      imagePullPolicy: IfNotPresent
                      ports: [{containerPort: 4040}]
                      envFrom: [{configMapRef: {name: company}}]
                      env: [{name: LOCK_URL, value: "$(HOLDFAST_URL)/v1/locks/books"}]
                      command:
                        - perl
                        - -MIO::Socket::INET
                        - -e
                        - |
                          my $server = IO::Socket::INET->new(LocalPort => 4040, Listen => 5) or die "cannot listen: $@";
                          while (my $client = $server->accept) {
                              while (my $line = <$client>) { last if $line !~ /\\S/ }
                              print $client "HTTP/1.0 200 OK\\r\\nContent-Length: 2\\r\\n\\r\\n{}";
                          }
                """.formatted(name, Images.app())));
    }

    private List<String> events(String pod) {
        return kube
                .client()
                .v1()
                .events()
                .inNamespace(kube.namespace())
                .withField("involvedObject.name", pod)
                .list()
                .getItems()
                .stream()
                .map(Event::getMessage)
                .toList();
    }
}
