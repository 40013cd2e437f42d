package dev.holdfast.spring;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.integration.leader.event.OnGrantedEvent;

/** An application for {@link AotTest}. It ends when it leads. */
@SpringBootConfiguration(proxyBeanMethods = false)
@ImportAutoConfiguration(HoldfastAutoConfiguration.class)
public class AotApplication {

    public static void main(String[] arguments) {
        SpringApplication application = new SpringApplication(AotApplication.class);
        application.addListeners(event -> {
            if (event instanceof OnGrantedEvent granted) {
                System.out.println("leads " + granted.getRole());
                Runtime.getRuntime().halt(0);
            }
        });
        application.run(arguments);
        System.out.println("has started");
    }
}
