package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.protocol.LockNode;

/** Runs the contract on the model itself. */
class InMemoryLockNodeTest extends LockNodeContract {

    private final InMemoryLockNode node = new InMemoryLockNode();

    @Override
    protected LockNode node() {
        return node;
    }

    @Override
    protected void restartEmpty() {
        node.wipe();
        node.restart();
    }

    @Override
    protected void restartWithData() {
        node.restart();
    }

    @Override
    protected void wipe() {
        node.wipe();
    }

    @Override
    protected void bar(String lock, String step) {
        node.runPauseStep(lock, step);
    }
}
