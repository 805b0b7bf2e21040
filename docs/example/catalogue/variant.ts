/** The attributes of an item in the shop's collection. Each item is one colour of a product. */
export type Variant = {
  /** The id that all colours of a product share. */
  product: string;
  title: string;
  brand: string;
  description: string;
  /** InstantSearch's hierarchical menu needs one attribute per level, as in "Footwear" and "Footwear > Boots". */
  categories: { lvl0: string; lvl1: string };
  colour: string;
  /** All the colours that the product comes in. */
  colours: string[];
  /** The name of the drawing that stands in for a photograph. */
  picture: string;
  price: number;
  /** The price before a reduction. Only items on sale have one. */
  list_price?: number;
  rating: number;
  reviews: number;
  stock: number;
  in_stock: boolean;
};

/** A row of the catalogue file. */
export type Item = Variant & { id: string };

/** Returns the id of the item that is the given colour of a product. */
export function variantId(product: string, colour: string): string {
  return `${product}-${colour.toLowerCase()}`;
}
