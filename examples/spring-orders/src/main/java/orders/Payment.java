package orders;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;

@Entity
class Payment {

    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    private Long id;

    private long orderId;
    private long amount;

    protected Payment() {}

    Payment(long orderId, long amount) {
        this.orderId = orderId;
        this.amount = amount;
    }

    long id() {
        return id;
    }
}
