package orders;

import org.springframework.data.repository.CrudRepository;

interface PurchaseOrderRepository extends CrudRepository<PurchaseOrder, Long> {}
