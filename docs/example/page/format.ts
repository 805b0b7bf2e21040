const euros = new Intl.NumberFormat("en", { style: "currency", currency: "EUR", trailingZeroDisplay: "stripIfInteger" });

export function money(amount: number): string {
  return euros.format(amount);
}

/** Returns a count with its noun, as in "1 product" or "12 products". */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
