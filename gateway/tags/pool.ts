import { commitsIn, type Survey } from './survey.ts';

/**
 * Commit counts are read from the primary again once this many GTID tags have an unknown count, or
 * this fraction of all tags if that is more.
 */
const BATCH = { tags: 16, part: 1 / 16 };

/** A GTID tag that no other session can commit with, and the number of its commits on the primary. */
export interface Tag {
  readonly name: string;
  readonly commits: number;
}

export const NO_TAG: Tag = { name: '', commits: 0 };

/**
 * The GTID tags of one lease in one epoch. No other gateway uses them, so the pool knows their
 * commit counts without a query. A tag stays in `gtid_executed` forever, so free tags are reused,
 * even for other accounts.
 */
export class TagPool {
  /**
   * The state of all GTID tags on the primary, read before any session had a tag from this pool.
   */
  readonly survey: Survey;
  /**
   * The state of the GTID tags as first read on a later primary, before any tag was reused. It has
   * the final commit counts of this pool's tags.
   */
  successor: Survey | undefined;
  readonly #takeSurvey: () => Promise<Survey>;
  readonly #free: Tag[] = [];
  /** Tags whose last session may have unreported commits, or may still commit. */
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
   * Returns a tag to the pool.
   * @param commits the tag's commit count, or undefined if it is inexact or the session may still
   * commit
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
