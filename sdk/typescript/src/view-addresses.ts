// Orders the addresses of a name. Node.js tries them in turn, and gives each but the last 250 ms.

import { lookup, type LookupAddress } from "node:dns";
import type { LookupFunction, Socket } from "node:net";

/** How long an address goes last after a connection to it has failed. */
const AVOID_MS = 5000;

/** Remembers the addresses of one name that are down, such as those of a lost node. */
export class Addresses {
  readonly #avoidedUntil = new Map<string, number>();

  /** Begins with a random address that is not down, so that a repeated request can reach another instance. */
  readonly lookup: LookupFunction = (host, options, done) => {
    lookup(host, options, (error, found, family) => {
      if (Array.isArray(found)) this.#order(found);
      done(error, found, family);
    });
  };

  /** Notes the addresses that a new socket tries in vain. */
  watch(socket: Socket): void {
    if (!socket.connecting) return;
    socket.once("connect", () => {
      // The property is undefined if the name has one address. Its entries end with a port.
      for (const failed of socket.autoSelectFamilyAttemptedAddresses?.slice(0, -1) ?? []) {
        this.#avoidedUntil.set(failed.slice(0, failed.lastIndexOf(":")), performance.now() + AVOID_MS);
      }
    });
  }

  #order(found: LookupAddress[]): void {
    for (const [address, until] of this.#avoidedUntil) {
      if (until <= performance.now()) this.#avoidedUntil.delete(address);
    }
    const rank = ({ address }: LookupAddress) => Number(this.#avoidedUntil.has(address));
    found.push(...found.splice(0, Math.floor(Math.random() * found.length)));
    found.sort((a, b) => rank(a) - rank(b));
  }
}
