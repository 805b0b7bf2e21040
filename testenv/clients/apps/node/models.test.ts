// A CommonJS project that writes its ORMs' rows to Tidal, under Jest. Building rows needs no database.

import { expect, test } from "@jest/globals";
import { Schema, model } from "mongoose";
import { DataTypes, Model, Sequelize } from "sequelize";
import { Client, InvalidError } from "tidaldb";
import * as page from "tidaldb/page";

const shop = new Client({ endpoints: process.env.TIDAL_URL! }).collection("models");

test("both entry points share their classes", () => {
  expect(page.InvalidError).toBe(InvalidError);
});

test("a Sequelize row is stored as its JSON", async () => {
  class Product extends Model {
    override toJSON(): object {
      return { ...this.get({ plain: true }), cost: undefined };
    }
  }
  const columns = { title: DataTypes.STRING, added: DataTypes.DATE, cost: DataTypes.INTEGER };
  Product.init(columns, { sequelize: new Sequelize({ dialect: "postgres" }), timestamps: false });
  const row = Product.build({ id: 7, title: "Mug", added: new Date(0), cost: 2 });

  await shop.create();
  await shop.putItems([row]);
  expect((await shop.getItem(7))?.attrs).toEqual({ title: "Mug", added: "1970-01-01T00:00:00.000Z" });
  await expect(shop.putItems([{ ...row, id: 7 }])).rejects.toThrow(InvalidError);
});

test("a Mongoose document is stored as its JSON", async () => {
  const transform = (_: unknown, fields: object): object => ({ ...fields, cost: undefined });
  const Product = model("Product", new Schema({ title: String, tags: [String], cost: Number }, { toJSON: { transform } }));
  const document = new Product({ title: "Mug", tags: ["blue"], cost: 2 });
  const id = document._id.toHexString();

  await shop.create();
  await shop.putItems([document]);
  expect((await shop.getItem(id))?.attrs).toEqual({ _id: id, title: "Mug", tags: ["blue"] });
  await expect(shop.putItems([{ ...document, id }])).rejects.toThrow(InvalidError);

  await shop.putItems([{ toJSON: () => ({ id: document._id, title: "Cup" }) }]);
  expect((await shop.getItem(id))?.attrs).toEqual({ title: "Cup" });
});
