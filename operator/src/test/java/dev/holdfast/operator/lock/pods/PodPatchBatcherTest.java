package dev.holdfast.operator.lock.pods;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.api.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class PodPatchBatcherTest {
    private final PodPatchBatcher batches = new PodPatchBatcher();
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final List<Throwable> failures = new CopyOnWriteArrayList<>();
    private final List<Thread> callers = new ArrayList<>();
    private final CompletableFuture<Void> responses = new CompletableFuture<>();
    private final RuntimeException refusal = new IllegalStateException("refused");

    /** Returns when the caller waits. */
    private void send(String patch) {
        Thread caller = Thread.ofPlatform()
                .daemon()
                .uncaughtExceptionHandler((_, failure) -> failures.add(failure))
                .start(() -> batches.send(Json.parseObject(patch.replace('\'', '"')), text -> {
                    requests.add(text.replace('"', '\''));
                    responses.join();
                    if (text.contains("bad")) {
                        throw refusal;
                    }
                }));
        callers.add(caller);
        await().until(() -> caller.getState() == Thread.State.WAITING);
    }

    private void respond() throws InterruptedException {
        responses.complete(null);
        for (Thread caller : callers) {
            caller.join();
        }
    }

    @Test
    void patchesThatArriveDuringARequestShareTheNextOne() throws InterruptedException {
        send("{'metadata':{'uid':'1'}}");
        send(
                "{'metadata':{'uid':'1','labels':{'a':'x','b':'x'}},'status':{'conditions':[{'type':'a'},{'type':'Ready'}]}}");
        send("{'metadata':{'uid':'1','labels':{'b':null}},'status':{'conditions':[{'type':'b'},{'type':'Ready'}]}}");
        assertThat(requests).hasSize(1);

        respond();

        assertThat(requests)
                .containsExactly(
                        "{'metadata':{'uid':'1'}}",
                        "{'metadata':{'uid':'1','labels':{'a':'x','b':null}},'status':{'conditions':[{'type':'a'},{'type':'b'},{'type':'Ready'}]}}");
        assertThat(failures).isEmpty();
    }

    @Test
    void otherPodsAndOtherPreconditionsDoNotWait() throws InterruptedException {
        send("{'metadata':{'uid':'1'}}");
        send("{'metadata':{'uid':'2'}}");
        send("{'metadata':{'uid':'1','resourceVersion':'7'}}");

        assertThat(requests).hasSize(3);
        respond();
    }

    @Test
    void aFailureReachesAllCallersOfItsRequestAndNoOthers() throws InterruptedException {
        send("{'metadata':{'uid':'1','labels':{'a':'bad'}}}");
        send("{'metadata':{'uid':'1'}}");
        send("{'metadata':{'uid':'2'}}");
        send("{'metadata':{'uid':'2','labels':{'a':'bad'}}}");
        send("{'metadata':{'uid':'2'}}");

        respond();

        assertThat(requests).hasSize(4);
        assertThat(failures).containsExactly(refusal, refusal, refusal);
    }
}
