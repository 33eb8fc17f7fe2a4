import pg from "pg";

export class Account {
  async transfer() {
    if (process.env.ATOMIC) {
      return new pg().query("MSET from 1 to 1");
    }
    await new pg().query("DECR from");
    await new pg().query("INCR to");
  }
}

export const register = async () => {
  await new pg().query("EXISTS user");
};
