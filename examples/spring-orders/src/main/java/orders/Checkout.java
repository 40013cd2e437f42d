package orders;

import dev.holdfast.spring.Locked;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class Checkout {

    private final PurchaseOrderRepository orders;
    private final PaymentRepository payments;

    Checkout(PurchaseOrderRepository orders, PaymentRepository payments) {
        this.orders = orders;
        this.payments = payments;
    }

    /** Reads the order, changes it and writes it back, for one caller at a time. Returns the id of the payment. */
    @Locked(lock = "orders", key = "#id", waitFor = "5s")
    @Transactional
    public long pay(long id, long amount) {
        PurchaseOrder order = orders.findById(id).orElseThrow();
        order.add(amount);
        return payments.save(new Payment(id, amount)).id();
    }
}
