// The server-side client, which authenticates with an API key. Web pages import tidaldb/page instead.

export { Client, type ClientOptions } from "./client.js";
export type { Collection, ConditionalOptions, Item, Model, WriteOptions } from "./collection.js";
export type { CallOptions, ConnectionOptions } from "./connection.js";
export { InvalidError, LostError, PartialWriteError, ProblemError, RefusedError, TidalError, TooManyMissingError, UnknownOutcomeError, UnreachableError } from "./errors.js";
export type { Refusal, Written } from "./errors.js";
export type { ChangeBatch } from "./follow.js";
export type { FeedRead, Read, ReadResult, ReadResults, SearchRead } from "./multi.js";
export type { ReplaceOptions, Replaced } from "./replace.js";
export { type Scope, scopedToken } from "./token.js";
export type * from "./types.js";
export { quote } from "./values.js";
