package orders;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/** Has no {@code @Version}, so only the lock keeps two payments from overwriting each other. */
@Entity
class PurchaseOrder {

    @Id
    private long id;

    private long paid;

    void add(long amount) {
        paid += amount;
    }
}
