package dev.holdfast.spring;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.integration.leader.event.OnGrantedEvent;

/** The sample application of {@link AotTest}. It exits once it becomes the leader. */
@SpringBootConfiguration(proxyBeanMethods = false)
@ImportAutoConfiguration(HoldfastAutoConfiguration.class)
public class AotApplication {

    /** Lazy, because the application must also start without a sidecar. */
    @Bean
    @Lazy
    Orders orders(CurrentLease current) {
        return new Orders(current);
    }

    public static class Orders {
        private final CurrentLease current;

        Orders(CurrentLease current) {
            this.current = current;
        }

        @Locked(lock = "orders", key = "#id")
        public String pay(long id) {
            return current.get().fence();
        }
    }

    public static void main(String[] arguments) {
        SpringApplication application = new SpringApplication(AotApplication.class);
        application.addListeners(event -> {
            if (event instanceof OnGrantedEvent granted) {
                System.out.println("leads " + granted.getRole());
                Runtime.getRuntime().halt(0);
            }
        });
        ApplicationContext context = application.run(arguments);
        // Unlike containsBean, this leaves out beans that are null.
        Set<String> existing = context.getBeansOfType(Object.class).keySet();
        List<String> beans = Stream.of(
                        "holdfast", "holdfastLeaderInitiator", "holdfastLockRegistry", "holdfastHealthIndicator")
                .filter(existing::contains)
                .toList();
        System.out.println("has started with " + beans);
        if (beans.contains("holdfastLockRegistry")) {
            System.out.println("pays under " + context.getBean(Orders.class).pay(7));
        }
    }
}
