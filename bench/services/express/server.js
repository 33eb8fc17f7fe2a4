// The REST API of a shop: customers order products, and pay from their balance.

const express = require("express");
const { Sequelize, INTEGER, STRING, Op, ValidationError } = require("sequelize");

const db = new Sequelize(process.env.DATABASE_URL, { logging: false });
const Customer = db.define("customer", { email: { type: STRING, unique: true }, balance: INTEGER });
const Product = db.define("product", { name: STRING, price: INTEGER, stock: INTEGER });
const Order = db.define("order", {
  quantity: INTEGER,
  status: { type: STRING, defaultValue: "open" },
});
Order.belongsTo(Customer);
Order.belongsTo(Product);

const app = express().use(express.json());
const refuse = (status, message) => {
  throw Object.assign(new Error(message), { status });
};
const find = async (model, id, options) =>
  (await model.findByPk(id, options)) ?? refuse(404, "not found");
const route = (method, path, status, handle) =>
  app[method](path, (request, response, next) =>
    handle(request.params.id, request.body).then(
      (body) => response.status(status).json(body ?? {}),
      next,
    ),
  );

// Subtracts from a field in one statement, unless the field would become negative.
async function take(model, id, field, by, transaction) {
  const [[, count]] = await model.decrement(field, {
    by,
    where: { id, [field]: { [Op.gte]: by } },
    transaction,
  });
  if (!count) refuse(409, `not enough ${field}`);
}

async function close(id, status, transaction) {
  const [count] = await Order.update({ status }, { where: { id, status: "open" }, transaction });
  return count
    ? find(Order, id, { include: Product, transaction })
    : refuse(409, "the order is closed");
}

for (const model of [Customer, Product, Order]) {
  route("get", `/${model.tableName}/:id`, 200, (id) => find(model, id));
}
for (const model of [Customer, Product]) {
  route("post", `/${model.tableName}`, 201, (_, body) => model.create(body));
}
route("patch", "/products/:id", 200, async (id, body) => (await find(Product, id)).update(body));
route("delete", "/products/:id", 204, async (id) => (await find(Product, id)).destroy());
route("get", "/customers/:id/orders", 200, (customerId) =>
  Order.findAll({ where: { customerId }, order: ["id"] }),
);

route("post", "/customers/:id/deposit", 200, (id, { amount }) => {
  const credit = () => take(Customer, id, "balance", -amount);
  // The planted bug: if only the reply was lost, a retry doubles the deposit.
  return process.env.BUG === "1" ? credit().catch(credit) : credit();
});

route("post", "/orders", 201, (_, body) =>
  db.transaction(async (transaction) => {
    const order = await Order.create(body, { transaction });
    await take(Product, order.productId, "stock", order.quantity, transaction);
    return order;
  }),
);

route("post", "/orders/:id/pay", 200, (id) =>
  db.transaction(async (transaction) => {
    const order = await close(id, "paid", transaction);
    await take(
      Customer,
      order.customerId,
      "balance",
      order.quantity * order.product.price,
      transaction,
    );
  }),
);

route("post", "/orders/:id/cancel", 200, (id) =>
  db.transaction(async (transaction) => {
    const order = await close(id, "canceled", transaction);
    await take(Product, order.productId, "stock", -order.quantity, transaction);
  }),
);

app.use((error, request, response, next) => {
  const status = error.status ?? (error instanceof ValidationError ? 400 : 500);
  response.status(status).json({ error: error.message });
});

db.sync().then(() => app.listen(8000, "0.0.0.0"));
