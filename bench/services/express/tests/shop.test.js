// Fifteen independent cases: each creates the customer and the product that it needs.

const { randomUUID } = require("crypto");
const api = require("supertest")("http://api:8000");

const call = async (method, path, status, body) =>
  (await api[method](path).send(body).expect(status)).body;
const get = (path) => call("get", path, 200);
const newCustomer = async () =>
  (await call("post", "/customers", 201, { email: `${randomUUID()}@example.com`, balance: 100 }))
    .id;
const newProduct = async () =>
  (await call("post", "/products", 201, { name: "lamp", price: 30, stock: 5 })).id;

describe("customers", () => {
  test("sign up", async () =>
    expect((await get(`/customers/${await newCustomer()}`)).balance).toBe(100));
  test("duplicate email", async () => {
    await call("post", "/customers", 400, {
      email: (await get(`/customers/${await newCustomer()}`)).email,
    });
  });
  test("unknown", () => call("get", "/customers/999999", 404));
  test("deposit", async () => {
    const customer = await newCustomer();
    await call("post", `/customers/${customer}/deposit`, 200, { amount: 10 });
    expect((await get(`/customers/${customer}`)).balance).toBe(110);
  });
});

describe("products", () => {
  let path;
  beforeEach(async () => {
    path = `/products/${await newProduct()}`;
  });
  test("new", async () => expect((await get(path)).stock).toBe(5));
  test("change price", async () => {
    await call("patch", path, 200, { price: 40 });
    expect((await get(path)).price).toBe(40);
  });
  test("remove", async () => {
    await call("delete", path, 204);
    await call("get", path, 404);
  });
});

describe("orders", () => {
  let customerId, productId;
  beforeEach(async () => {
    [customerId, productId] = [await newCustomer(), await newProduct()];
  });
  const place = async (quantity, status = 201) =>
    (await call("post", "/orders", status, { customerId, productId, quantity })).id;
  const stock = async () => (await get(`/products/${productId}`)).stock;
  const balance = async () => (await get(`/customers/${customerId}`)).balance;

  test("reserve", async () => {
    await place(2);
    expect(await stock()).toBe(3);
  });
  test("sold out", async () => {
    await place(6, 409);
    expect(await get(`/customers/${customerId}/orders`)).toEqual([]);
  });
  test("history", async () => {
    const orders = [await place(1), await place(1), await place(1)];
    expect((await get(`/customers/${customerId}/orders`)).map((it) => it.id)).toEqual(orders);
  });
  test("payment", async () => {
    await call("post", `/orders/${await place(2)}/pay`, 200);
    expect(await balance()).toBe(40);
  });
  test("pay twice", async () => {
    const order = await place(1);
    await call("post", `/orders/${order}/pay`, 200);
    await call("post", `/orders/${order}/pay`, 409);
    expect(await balance()).toBe(70);
  });
  test("too expensive", async () => {
    const order = await place(4);
    await call("post", `/orders/${order}/pay`, 409);
    expect((await get(`/orders/${order}`)).status).toBe("open");
  });
  test("cancel restocks", async () => {
    await call("post", `/orders/${await place(2)}/cancel`, 200);
    expect(await stock()).toBe(5);
  });
  test("cancel paid", async () => {
    const order = await place(1);
    await call("post", `/orders/${order}/pay`, 200);
    await call("post", `/orders/${order}/cancel`, 409);
    expect(await stock()).toBe(4);
  });
});
