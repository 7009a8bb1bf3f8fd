import { commitsIn, type Survey } from './survey.ts';

/**
 * How many GTID tags must have an unknown commit count before the counts are reread from the
 * primary. The threshold is `tags`, or the fraction `part` of all tags, whichever is greater.
 */
const BATCH = { tags: 16, part: 1 / 16 };

/**
 * A GTID tag that is reserved for one session, and the number of commits with that tag on the
 * primary.
 */
export interface Tag {
  readonly name: string;
  readonly commits: number;
}

export const NO_TAG: Tag = { name: '', commits: 0 };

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

  constructor(survey: Survey, takeSurvey: () => Promise<Survey>) {
    this.survey = survey;
    this.#takeSurvey = takeSurvey;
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
   * @param commits the number of transactions committed with the tag. Undefined if that number is
   * uncertain, or if the session might still commit
   */
  release(name: string, commits: number | undefined): void {
    if (name === '') return;
    if (commits === undefined) {
      this.#uncounted.add(name);
      this.#unsurveyed += 1;
    } else this.#free.push({ name, commits });
  }

  #add(name: string, survey: Survey): void {
    const commits = commitsIn(survey, { serverUuid: survey.serverUuid, tag: name });
    if (survey.marked.has(name)) this.#uncounted.add(name);
    else if (commits !== undefined) this.#free.push({ name, commits });
  }

  async #countAgain(): Promise<void> {
    const names = [...this.#uncounted];
    const unsurveyed = this.#unsurveyed;
    const survey = await this.#takeSurvey().catch(() => undefined);
    this.#unsurveyed -= unsurveyed;
    this.#recount = undefined;
    if (survey === undefined) return;
    for (const name of names) {
      this.#uncounted.delete(name);
      this.#add(name, survey);
    }
  }
}
