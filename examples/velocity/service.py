"""A card velocity check: at most 3 payments and 1,000.00 per card in any 10 minutes."""

import os
from decimal import Decimal
from typing import TypedDict

from weir_sdk import App, Context, Event, Reject

WINDOW_MS = 10 * 60_000
MAX_PAYMENTS = 3
MAX_AMOUNT = Decimal("1000.00")


class Payment(TypedDict):
    id: str
    amount: Decimal | int


class Approval(TypedDict):
    at: int
    amount: Decimal | int


app = App()


@app.call("/velocity", decimals=True)
def velocity(ctx: Context[list[Approval]], event: Event[Payment]) -> None:
    if event.timer:  # all approvals of the card have left the window
        ctx.state = None
        return
    payment = event.value
    if payment is None or not is_positive(payment.get("amount")):
        raise Reject("a payment needs an amount greater than 0")

    recent = [a for a in ctx.state or [] if a["at"] > ctx.now - WINDOW_MS]
    spent = sum(a["amount"] for a in recent) + payment["amount"]
    if len(recent) >= MAX_PAYMENTS:
        ctx.emit({"payment": payment["id"], "reason": "count"}, to="declined")
    elif spent > MAX_AMOUNT:
        ctx.emit({"payment": payment["id"], "reason": "amount"}, to="declined")
    else:
        ctx.emit({"payment": payment["id"], "spent": spent})
        ctx.state = [*recent, {"at": ctx.now, "amount": payment["amount"]}]
        ctx.set_timer("forget", ctx.now + WINDOW_MS)


def is_positive(amount: object) -> bool:
    return isinstance(amount, Decimal | int) and not isinstance(amount, bool) and amount > 0


if __name__ == "__main__":
    app.serve(port=int(os.environ.get("SERVICE_PORT", "8080")))
