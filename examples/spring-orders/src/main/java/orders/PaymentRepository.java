package orders;

import org.springframework.data.repository.CrudRepository;

interface PaymentRepository extends CrudRepository<Payment, Long> {}
