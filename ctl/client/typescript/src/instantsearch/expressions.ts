// A recursive descent parser for the `filters` parameter, such as `(brand:Acme OR brand:Bolt) AND NOT price > 20`.

import { InvalidError } from "../errors.js";
import { type Clause, type Condition, comparison, equality, negation, numberPattern, range } from "./conditions.js";

// A token is a quoted string, an operator or a word. The last alternative catches stray characters, which no rule accepts.
const tokenPattern = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|<=|>=|!=|[^\s:()<>=!"']+|\S/gs;

const numberToken = new RegExp(`^${numberPattern}$`);
const operators = ["<", "<=", "=", "!=", ">=", ">"];
const keywords = ["AND", "OR", "NOT", "TO"];

/** Returns the clauses of a `filters` expression. Throws an InvalidError if it is malformed, or has AND or NOT over a group of alternatives. */
export function parseExpression(expression: string): Clause[] {
  const tokens = expression.match(tokenPattern);
  return tokens === null ? [] : new Parser(expression, tokens).parse();
}

class Parser {
  readonly #expression: string;
  readonly #tokens: readonly string[];
  #position = 0;

  constructor(expression: string, tokens: readonly string[]) {
    this.#expression = expression;
    this.#tokens = tokens;
  }

  parse(): Clause[] {
    const clauses = this.#sequence();
    if (this.#position < this.#tokens.length) throw this.#expected("AND or OR");
    return clauses;
  }

  /** Parses operands that are joined by AND, or by OR. */
  #sequence(): Clause[] {
    const operands = [this.#operand()];
    const joiner = this.#peek() === "OR" ? "OR" : "AND";
    while (this.#skip(joiner)) operands.push(this.#operand());

    if (this.#peek() === "AND" || this.#peek() === "OR") throw this.#error("mixing AND with OR needs parentheses");
    if (joiner === "AND") return operands.flat();

    if (operands.some((clauses) => clauses.length > 1)) throw this.#error("AND is not supported inside OR");
    return [operands.flat(2)];
  }

  #operand(): Clause[] {
    if (this.#skip("NOT")) {
      const conditions = this.#operand().flat();
      if (conditions.length > 1) throw this.#error("NOT is only supported before a single condition");
      return [conditions.map(negation)];
    }
    if (!this.#skip("(")) return [[this.#condition()]];

    const clauses = this.#sequence();
    if (!this.#skip(")")) throw this.#expected("a closing parenthesis");
    return clauses;
  }

  #condition(): Condition {
    const attribute = this.#text("an attribute");
    const operator = operators.find((candidate) => this.#skip(candidate));
    if (operator !== undefined) return comparison(attribute, operator, this.#number());

    if (!this.#skip(":")) throw this.#expected("a colon or a comparison");
    const isRange = this.#tokens[this.#position + 1] === "TO";
    if (!isRange) return equality(attribute, this.#text("a value"));

    const low = this.#number();
    this.#skip("TO");
    return range(attribute, low, this.#number());
  }

  /** Consumes a word or a quoted string, and returns it without quotes. */
  #text(description: string): string {
    const token = this.#peek();
    const isQuoted = token.length > 1 && /^["']/.test(token);
    const isWord = /^[^:()<>=!"']/.test(token) && !keywords.includes(token);
    if (!isQuoted && !isWord) throw this.#expected(description);

    this.#position++;
    return isQuoted ? token.slice(1, -1).replace(/\\(["'\\])/g, "$1") : token;
  }

  #number(): string {
    const token = this.#peek();
    if (!numberToken.test(token)) throw this.#expected("a number");

    this.#position++;
    return token;
  }

  /** Returns the next token, or "" at the end. */
  #peek(): string {
    return this.#tokens[this.#position] ?? "";
  }

  /** Consumes the next token if it is the given one, and reports whether it was. */
  #skip(token: string): boolean {
    if (this.#peek() !== token) return false;

    this.#position++;
    return true;
  }

  #expected(description: string): InvalidError {
    const found = this.#peek() === "" ? "the end" : JSON.stringify(this.#peek());
    return this.#error(`expected ${description}, got ${found}`);
  }

  #error(reason: string): InvalidError {
    return new InvalidError(`filters: ${reason}, in ${JSON.stringify(this.#expression)}`);
  }
}
