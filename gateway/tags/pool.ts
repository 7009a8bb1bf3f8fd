import { SharedTags, type Tag } from './shared.ts';
import { commitsIn, type Survey } from './survey.ts';

export type { Tag };

/**
 * How many GTID tags must have an unknown commit count before the counts are reread from the
 * primary. The threshold is `tags`, or the fraction `part` of all tags, whichever is greater.
 */
const BATCH = { tags: 16, part: 1 / 16 };

/** This many sessions of a gateway write under their own tags. The others borrow shared ones. */
const OWN_WRITERS = 64;
/** The least time between two surveys that wait for the sessions of an earlier pool to end. */
const SURVIVORS_MS = 1000;

export const NO_TAG: Tag = { name: '', commits: 0 };

/** Whether the session with this own tag is one of those that borrow shared tags. */
export const isBeyondOwn = (name: string): boolean => Number(name.split('_')[1]) >= OWN_WRITERS;

/**
 * The GTID tags that this gateway owns in one epoch, under one lease (the gateway's registration on
 * the primary). No other gateway uses these tags, so the pool knows their commit counts without a
 * query. A tag stays in `gtid_executed` forever, so free tags are reused, even for other accounts,
 * to keep that set small.
 */
export class TagPool {
  /**
   * The state of all GTID tags on the primary, read before any session had a tag from this pool.
   */
  readonly survey: Survey;
  /**
   * The final number of commits under each of this pool's GTID tags. The numbers are read from a
   * later primary, before any session reuses the tags on that primary.
   */
  successor: Survey | undefined;
  readonly #takeSurvey: () => Promise<Survey>;
  readonly #free: Tag[] = [];
  /**
   * The GTID tags with an unknown commit count. The session that last used such a tag may have
   * unreported commits, or may still commit.
   */
  readonly #uncounted = new Set<string>();
  /** The number of tags released with an unknown commit count since the counts were last read. */
  #unsurveyed = 0;
  #recount: Promise<void> | undefined;
  #size = 0;
  /** The own tags of an earlier pool's sessions that may still commit under a shared tag. */
  #survivors: readonly string[];
  #surveyedAt = performance.now();
  #shared: SharedTags | undefined;

  constructor(survey: Survey, takeSurvey: () => Promise<Survey>) {
    this.survey = survey;
    this.#takeSurvey = takeSurvey;
    const prefix = `g${survey.lease?.slot}_`;
    this.#survivors = [...survey.marked].filter(
      (one) => one.startsWith(prefix) && isBeyondOwn(one),
    );
    this.#shareIfSafe(survey);
  }

  /** Undefined while a session of an earlier pool may still commit under one of the shared tags. */
  sharedTags(): SharedTags | undefined {
    if (this.#shared === undefined && performance.now() - this.#surveyedAt > SURVIVORS_MS)
      this.#recount ??= this.#countAgain();
    return this.#shared;
  }

  /**
   * Takes a free GTID tag for a session. Never rejects.
   * @returns {@link NO_TAG} if this gateway has no lease on the primary
   */
  async take(): Promise<Tag> {
    const { lease } = this.survey;
    if (lease === undefined) return NO_TAG;
    const isDue = this.#unsurveyed >= Math.max(BATCH.tags, this.#size * BATCH.part);
    if (this.#free.length === 0 && isDue) await (this.#recount ??= this.#countAgain());
    for (;;) {
      const tag = this.#free.pop();
      if (tag !== undefined) return tag;
      this.#add(`g${lease.slot}_${this.#size}`, this.survey);
      this.#size += 1;
    }
  }

  /**
   * Returns a session's GTID tag to the pool.
   * @param commits the number of transactions committed with the tag, or with the shared one that
   * the session has borrowed. Undefined if that is uncertain, or if the session might still commit
   */
  release(name: string, commits: number | undefined): void {
    if (name === '') return;
    if (commits === undefined) {
      this.#uncounted.add(name);
      this.#unsurveyed += 1;
    } else this.#makeFree(this.#shared?.settle(name, () => commits) ?? { name, commits });
  }

  /** The tags that need no borrowing are taken first. */
  #makeFree(tag: Tag): void {
    if (isBeyondOwn(tag.name)) this.#free.unshift(tag);
    else this.#free.push(tag);
  }

  #shareIfSafe(survey: Survey): void {
    this.#survivors = this.#survivors.filter((name) => survey.marked.has(name));
    if (this.#survivors.length === 0)
      this.#shared ??= new SharedTags(survey, `s${this.survey.lease?.slot}_`);
  }

  #add(name: string, survey: Survey): void {
    if (survey.marked.has(name)) return void this.#uncounted.add(name);
    const count = (tag: string): number | undefined =>
      commitsIn(survey, { serverUuid: survey.serverUuid, tag });
    this.#shared?.settle(name, count);
    const commits = count(name);
    if (commits !== undefined) this.#makeFree({ name, commits });
  }

  async #countAgain(): Promise<void> {
    const names = [...this.#uncounted];
    const unsurveyed = this.#unsurveyed;
    const survey = await this.#takeSurvey().catch(() => undefined);
    this.#unsurveyed -= unsurveyed;
    this.#recount = undefined;
    this.#surveyedAt = performance.now();
    if (survey === undefined) return;
    this.#shareIfSafe(survey);
    for (const name of names) {
      this.#uncounted.delete(name);
      this.#add(name, survey);
    }
  }
}
