package orders;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.jdbc.FencedDataSource;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;

@SpringBootApplication
@EnableScheduling
public class OrdersApplication {

    public static void main(String[] args) {
        SpringApplication.run(OrdersApplication.class, args);
    }

    /** Wraps Boot's pool, so that the database rolls back the transaction of a pod that has lost its key. */
    @Bean
    static BeanPostProcessor fence() {
        return new BeanPostProcessor() {
            @Override
            public Object postProcessAfterInitialization(Object bean, String name) {
                return bean instanceof HikariDataSource pool ? new FencedDataSource(pool) : bean;
            }
        };
    }
}
