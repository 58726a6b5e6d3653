// The options and the replies of a View.

import type { Conversions } from "./sql.js";

type Scalar = string | number | bigint | boolean | Date | Uint8Array;

/** A key of several columns is an array. A string can stand for any type, such as a DECIMAL. */
export type Key = Scalar | null | readonly (Scalar | null)[];

/** Selects rows. A name is a column, alone or followed by .gt, .gte, .lt, .lte or .prefix. */
export type Where = Readonly<Record<string, Scalar>>;

/** How to reach a view, and how to read its rows. */
export interface ViewOptions {
  /** The instance's http.listen, or several with commas. The default is http://127.0.0.1:8470. */
  url?: string | undefined;
  /** The instance's http.read_token or http.token. */
  token?: string | undefined;
  /** Converts columns. Without "decimal", a read throws if a number cannot hold all digits. */
  convert?: Conversions;
  /** Is called when follow loses its connection. The default is console.error. */
  log?: (message: string, error: unknown) => void;
}

/** The position of an input record. */
export interface Offset {
  topic: string;
  partition: number;
  offset: number | bigint | string;
}

/** What a read waits for. */
export interface ReadOptions {
  /** Waits for the effect of these records. */
  after?: Offset | readonly Offset[];
  /** Waits for a checkpoint, such as that of a delivered event. */
  minCheckpoint?: number | undefined;
  /** Limits the wait. The default is ten seconds, and the maximum a minute. */
  timeoutMs?: number;
  signal?: AbortSignal;
}

/** Selects a page. */
export interface ListOptions extends ReadOptions {
  /** The most rows of a page: 100 by default, and at most 1,000. */
  limit?: number;
  descending?: boolean;
  /** The next of the previous page. */
  page?: string | undefined;
}

/** Where follow starts, and when it ends. */
export interface FollowOptions {
  /** The resume of the last update that was applied. */
  resume?: string | undefined;
  signal?: AbortSignal;
}

/** Tells which state of a view a reply shows. */
export interface AsOf {
  checkpoint: number;
  ageMs: number;
  /** Why the reply may lack an effect or a row. It is usually undefined. */
  incomplete: string | undefined;
}

/** The reply for one key. */
export interface Row<R> extends AsOf {
  row: R | null;
}

/** A reply with several rows. */
export interface Page<R> extends AsOf {
  rows: R[];
  /** Continues a list. The last page has none. Other pages can be short, or even empty. */
  next: string | undefined;
}

/** The new row of a key. */
export interface Change<R> {
  /** A value for each key column. A number with a fraction is a string. */
  key: (string | number | bigint | boolean | null)[];
  /** It is null if the row was deleted, or has left the filter. */
  row: R | null;
}

/** Brings a copy to a checkpoint: empty it if reset is true, and apply the changes in order. */
export interface Update<R> extends AsOf {
  reset: boolean;
  changes: Change<R>[];
  /** Lets another call of follow continue after this update. */
  resume: string;
}
