package dev.holdfast.operator.lock;

import java.util.SplittableRandom;

/** The state that all components of a {@link TrafficSimulation} share. */
record SimulatedWorld(
        FaultSchedule schedule,
        PlantedBug bug,
        Timeline time,
        SplittableRandom random,
        ActiveFaults faults,
        SimulatedApi api,
        SimulatedRedis redis) {

    static SimulatedWorld of(FaultSchedule schedule, PlantedBug bug) {
        Timeline time = new Timeline();
        return new SimulatedWorld(
                schedule,
                bug,
                time,
                new SplittableRandom(schedule.seed()).split(),
                new ActiveFaults(),
                new SimulatedApi(schedule),
                new SimulatedRedis(time));
    }

    int now() {
        return time.second();
    }

    void logEvent(String event) {
        time.logEvent(event);
    }
}
