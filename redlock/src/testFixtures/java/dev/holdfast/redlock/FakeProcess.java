package dev.holdfast.redlock;

import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/** The environment of a process that can be killed. Calls on its objects still work then, but no task runs. */
final class FakeProcess implements Environment {

    private final Environment machine;
    private boolean alive = true;

    FakeProcess(Environment machine) {
        this.machine = machine;
    }

    void kill() {
        alive = false;
    }

    @Override
    public void work(Runnable tasks) {
        if (alive) {
            tasks.run();
        }
    }

    @Override
    public Tick now() {
        return machine.now();
    }

    @Override
    public double drift() {
        return machine.drift();
    }

    @Override
    public long wallMicros() {
        return machine.wallMicros();
    }

    @Override
    public RandomGenerator random() {
        return machine.random();
    }

    @Override
    public Timer after(long nanos, Runnable task) {
        return machine.after(nanos, task);
    }

    @Override
    public Executor callbacks() {
        return machine.callbacks();
    }

    @Override
    public void report(Throwable bug) {
        machine.report(bug);
    }
}
