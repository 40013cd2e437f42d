package dev.holdfast.spring;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.integration.leader.event.AbstractLeaderEvent;

/**
 * An application that takes part in an election. It prints its events with the time of the machine's monotonic clock.
 */
final class CandidateMain {

    private CandidateMain() {}

    public static void main(String[] arguments) {
        AnnotationConfigApplicationContext application = new AnnotationConfigApplicationContext();
        application.getEnvironment().getSystemProperties().put("holdfast.leader", "reports");
        application.getEnvironment().getSystemProperties().put("holdfast.url", System.getenv("HOLDFAST_URL"));
        application.register(HoldfastAutoConfiguration.class);
        application.addApplicationListener(event -> {
            if (event instanceof AbstractLeaderEvent) {
                System.out.println(event.getClass().getSimpleName() + " " + System.nanoTime());
            }
        });
        application.registerShutdownHook();
        application.refresh();
    }
}
