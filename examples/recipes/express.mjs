import { setTimeout } from "node:timers/promises";
import { HeldError, Holdfast } from "@holdfast-dev/client";
import express from "express";

const holdfast = new Holdfast();
const app = express();

app.post("/orders/:order/payment", async (request, response, next) => {
  const { order } = request.params;
  try {
    await holdfast.withKey("orders", order, { waitMs: 5000 }, async ({ fencingToken, signal }) => {
      console.log(`paying ${JSON.stringify(order)} with token ${fencingToken}`);
      await setTimeout(1000, null, { signal }); // Your work, from the start of its transaction to the commit.
    });
    response.sendStatus(204); // Only now is it certain that the lease has lasted.
  } catch (error) {
    if (error instanceof HeldError) response.status(409).send("the order is being paid");
    else next(error);
  }
});

const server = app.listen(Number(process.env.PORT ?? 3000));
process.once("SIGTERM", () => server.close()); // Requests in flight finish, and release their keys.
