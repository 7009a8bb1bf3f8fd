import type { Claim } from './once.ts';

const idOf = ({ key, request }: Claim, epoch: number): string =>
  `${epoch} ${key.toString('base64')} ${request.toString('base64')}`;

/**
 * The errors with which MySQL refused slow writes after their callers had stopped waiting. A retry
 * reports that error, instead of running the write again until its deadline.
 */
export class LateRefusals {
  readonly #errors = new Map<string, unknown>();

  /**
   * @param epoch that of the primary, since the cause of the error may not survive a failover
   * @param keepMs how long a retry may still come
   */
  add(claim: Claim, epoch: number, error: unknown, keepMs: number): void {
    const id = idOf(claim, epoch);
    this.#errors.set(id, error);
    setTimeout(() => this.#errors.delete(id), keepMs).unref();
  }

  get(claim: Claim, epoch: number): unknown {
    return this.#errors.size === 0 ? undefined : this.#errors.get(idOf(claim, epoch));
  }

  delete(claim: Claim, epoch: number): void {
    this.#errors.delete(idOf(claim, epoch));
  }
}
