import os

import fastapi
import sqlalchemy
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker

import holdfast


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "sales_order"
    number: Mapped[int] = mapped_column(primary_key=True)
    paid_cents: Mapped[int]


app = fastapi.FastAPI()
client = holdfast.Client()
sessions = sessionmaker(sqlalchemy.create_engine(os.environ["DATABASE_URL"]))


@app.post("/orders/{number}/payment")
def record_payment(number: int, cents: int) -> None:
    with sessions() as earlier_session:  # Closed before the wait for the key, so that it frees its connection.
        if not earlier_session.get(Order, number):
            raise fastapi.HTTPException(404)
    try:
        with client.key("orders", number, wait=5) as lease, sessions.begin() as session:
            order = session.get_one(Order, number)  # A new Session has no rows from before the key.
            order.paid_cents += cents
            session.flush()
            lease.check()  # Rolls back if the lease was lost.
    except holdfast.HeldError:
        raise fastapi.HTTPException(409, "the order is being paid") from None
