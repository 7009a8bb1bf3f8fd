import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/*
 * The earlier releases, for the upgrade tests on Kubernetes. HOLDFAST_RELEASES is a directory with a
 * checkout of each one, named by commit and with its packages installed. The cluster's nodes have
 * the matching images, `holdfast:COMMIT`. .ci/namespaces provides both.
 */

const { HOLDFAST_RELEASES: directory = '' } = process.env;

export interface EarlierRelease {
  readonly version: string;
  readonly root: string;
  readonly image: string;
  /** The command that generates its manifests. */
  readonly synth: readonly string[];
}

const RELEASES: readonly EarlierRelease[] = readFileSync(
  join(import.meta.dirname, 'commits.tsv'),
  'utf8',
)
  .trimEnd()
  .split('\n')
  .map((line) => {
    const [version = '', commit = ''] = line.split('\t');
    const root = join(directory, commit);
    const synth =
      version === '0.1.0'
        ? [join(root, 'charts-ts/main.ts')]
        : [join(root, 'cli/main.ts'), 'synth'];
    return { version, root, image: `holdfast:${commit}`, synth };
  });

const releaseOf = (version: string): EarlierRelease =>
  RELEASES.find((one) => one.version === version) ?? assert.fail(version);

/** The release from which a rolling upgrade is supported. */
export const PREVIOUS = releaseOf('0.6.0');
/** The releases that must be stopped for an upgrade. */
export const OLDER = RELEASES.filter((one) => one !== PREVIOUS);
/** The older release that has a Helm chart. */
export const OLDER_CHART = releaseOf('0.5.0');

/** The options of a test that installs an earlier release. */
export const NEEDS_RELEASES = {
  skip: directory === '' && 'needs the setting HOLDFAST_RELEASES',
  timeout: 1_200_000,
};
