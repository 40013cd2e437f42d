package orders;

import dev.holdfast.spring.KeyHeldException;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

@RestController
class OrderController {

    private final PurchaseOrderRepository orders;
    private final Checkout checkout;

    OrderController(PurchaseOrderRepository orders, Checkout checkout) {
        this.orders = orders;
        this.checkout = checkout;
    }

    @PostMapping("/orders/{id}/payments")
    long pay(@PathVariable long id, @RequestParam long amount) {
        // This copy of the order may be stale when the key is acquired. The locked method reads it anew.
        if (orders.findById(id).isEmpty()) {
            throw new ResponseStatusException(HttpStatus.NOT_FOUND);
        }
        return checkout.pay(id, amount);
    }

    @ExceptionHandler(KeyHeldException.class)
    @ResponseStatus(HttpStatus.CONFLICT)
    String busy() {
        return "Another payment for this order is in progress. Try again.";
    }
}
