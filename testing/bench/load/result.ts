/** The result of one load run. */
export interface LoadResult {
  /** Responses per second, regardless of status. */
  readonly perSecond: number;
  readonly p99Ms: number;
  /** Requests that got no response, or a status other than 2xx or 3xx. */
  readonly failed: number;
}
