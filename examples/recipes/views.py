from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_POST
from work import charge

import holdfast

client = holdfast.Client()


@transaction.non_atomic_requests  # The transaction of ATOMIC_REQUESTS would commit after the release.
@require_POST
def pay(request: HttpRequest, order: int) -> HttpResponse:
    try:
        with client.key("orders", order, wait=5) as lease, transaction.atomic(durable=True):
            charge(order, lease.fencing_token)  # Read the order's rows here, not before the block.
            lease.check()  # Rolls back if the lease was lost.
    except holdfast.HeldError:
        return HttpResponse("the order is being paid", status=409)
    return HttpResponse(status=204)
