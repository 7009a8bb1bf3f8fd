/** The invariants that the simulation checks at every step and at the end of a run. */
export type Rule =
  | 'at most one primary acknowledges'
  | 'at most one site acknowledges'
  | 'a repeated switch finishes'
  | 'acknowledged writes are replicated'
  | 'acknowledged writes are synced'
  | 'no acknowledged write is lost'
  | 'epochs only increase'
  | 'a deposed primary has no effect'
  | 'no result from a deposed primary'
  | 'commands require the lock'
  | 'only the lease holder kills sessions'
  | 'no fencing without a quorum'
  | 'a quorum is fenced and has promised'
  | 'no reads before the GTID check'
  | 'errant transactions are saved'
  | 'no last copy is wiped'
  | 'errant transactions are not cloned'
  | 'no clone across MySQL series'
  | 'no GTID is used twice'
  | 'only a crashed log is cut'
  | 'an old primary needs no clone'
  | 'no clone without room'
  | 'a clone is not repeated'
  | 'overload is not failure'
  | 'writes resume'
  | 'replicas return to their proxies'
  | 'all members converge';

/** Thrown when an invariant is violated. The message has the details. */
export class Violation extends Error {
  override name = 'Violation';
  /** The invariant's name, which is the same for all its violations. */
  readonly rule: Rule;
  constructor(rule: Rule, message: string) {
    super(message);
    this.rule = rule;
  }
}
