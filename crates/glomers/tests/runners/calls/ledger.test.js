import pg from "../src/pg.js";
import { Account, register } from "../src/ledger.js";

it("transfers", async () => {
  await new pg().query("SET fixture 1");
  await new Account().transfer();
});

it("registers", () => register());
