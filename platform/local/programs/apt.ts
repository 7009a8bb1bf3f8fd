import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isOnPath } from '../../../common/servers/programs/installed.ts';
import { compareVersions, upstreamVersion } from '../../../common/servers/programs/version.ts';
import { run, RunError } from '../../../common/system/run.ts';

/** Whether apt is available, as on Debian, Ubuntu and their derivatives. */
export const hasApt = (): boolean =>
  process.platform === 'linux' && ['apt-get', 'apt-cache', 'dpkg'].every(isOnPath);

/** A package to fetch. */
export interface Package {
  readonly name: string;
  /** Debian's version, with epoch and revision. */
  readonly version: string;
  /** The size of the .deb file. */
  readonly bytes: number;
}

/**
 * Runs apt with its lists, cache and state in a private directory. It needs no root, treats no
 * package as installed, and changes nothing on the system. It uses the system's proxies, keys and
 * credentials.
 */
export class Apt {
  readonly #directory: string;
  readonly #signal: AbortSignal | undefined;

  /** @param directory must be empty or missing. The caller removes it afterward. */
  constructor(directory: string, sources: readonly Source[], signal: AbortSignal | undefined) {
    this.#directory = directory;
    this.#signal = signal;
    const names = ['state/lists/partial', 'cache/archives/partial', 'sources'];
    for (const name of names) mkdirSync(join(directory, name), { recursive: true });
    writeFileSync(join(directory, 'status'), '');
    writeFileSync(join(directory, 'sources', 'mirror.sources'), renderSources(sources));
  }

  /**
   * Reads the package lists.
   * @throws RunError when no source could be read
   */
  async update(architecture: string): Promise<void> {
    writeFileSync(join(this.#directory, 'apt.conf'), settings(this.#directory, architecture));
    await this.#apt('apt-get', ['update', '--error-on=any']);
  }

  /**
   * The packages whose names match, newest first.
   * @param pattern an extended regular expression
   */
  async candidates(pattern: string): Promise<readonly Pick<Package, 'name' | 'version'>[]> {
    const list = await this.#apt('apt-cache', ['--names-only', 'search', pattern]);
    const names = list.split('\n').map((line) => line.split(' ')[0] ?? '');
    const found: Pick<Package, 'name' | 'version'>[] = [];
    for (const name of names.filter((one) => one !== '')) {
      const policy = await this.#apt('apt-cache', ['policy', name]);
      const version = /^\s*Candidate: (\S+)$/m.exec(policy)?.[1] ?? '(none)';
      if (version !== '(none)') found.push({ name, version: upstreamVersion(version) });
    }
    return found.toSorted((a, b) => compareVersions(b.version, a.version));
  }

  /** The named packages and all that they depend on, without recommendations. */
  async closure(names: readonly string[]): Promise<readonly Package[]> {
    const options = ['--no-install-recommends', '--yes', '--print-uris'];
    return parsePrintUris(await this.#apt('apt-get', ['install', ...options, ...names]));
  }

  /**
   * Downloads packages, which apt verifies against the signed lists.
   * @param directory the destination, which is created if missing
   * @param report called during the download with the number of bytes received
   * @returns the paths of the files
   */
  async download(
    packages: readonly Package[],
    directory: string,
    report: (bytes: number) => void,
  ): Promise<readonly string[]> {
    mkdirSync(directory, { recursive: true });
    const timer = setInterval(() => report(bytesIn(directory)), 250);
    const names = packages.map(({ name, version }) => `${name}=${version}`);
    try {
      await this.#apt('apt-get', ['download', ...names], directory);
    } finally {
      clearInterval(timer);
    }
    report(bytesIn(directory));
    const files = readdirSync(directory).filter((name) => name.endsWith('.deb'));
    if (files.length === packages.length) return files.map((name) => join(directory, name));
    throw new RunError(
      `apt-get downloaded only ${files.length} of ${packages.length} packages`,
      '',
    );
  }

  async #apt(program: string, args: readonly string[], cwd = this.#directory): Promise<string> {
    const signal = this.#signal === undefined ? {} : { signal: this.#signal };
    const argv = [program, '-qq', '-c', join(this.#directory, 'apt.conf'), ...args];
    return (await run(argv, { cwd, ...signal })).stdout;
  }
}

/**
 * Parses the output of `apt-get --print-uris`, which has a URL, file name, size and checksum on
 * each line.
 */
export function parsePrintUris(text: string): readonly Package[] {
  const lines = text.matchAll(/^'\S+' ([^_\s]+)_([^_\s]+)_\S+\.deb (\d+) /gm);
  return [...lines].map(([, name = '', version = '', bytes = '']) => ({
    name,
    version: decodeURIComponent(version),
    bytes: Number(bytes),
  }));
}

function bytesIn(directory: string): number {
  const sizes = readdirSync(directory).map(
    (name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0,
  );
  return sizes.reduce((sum, size) => sum + size, 0);
}

/**
 * Returns the private apt.conf. `Sandbox::User` is set because apt, when run by root, would
 * otherwise warn that the user `_apt` cannot write to the directory. Container images disable
 * `pkgcache`, without which every command parses all package lists again.
 */
const settings = (directory: string, architecture: string): string => `
#clear APT::Architectures;
APT::Architectures { "${architecture}"; };
Dir::State "${directory}/state";
Dir::State::status "${directory}/status";
Dir::Cache "${directory}/cache";
Dir::Cache::pkgcache "pkgcache.bin";
Dir::Cache::srcpkgcache "";
Dir::Etc::sourcelist "/dev/null";
Dir::Etc::sourceparts "${directory}/sources";
Dir::Etc::preferences "/dev/null";
Dir::Etc::preferencesparts "/dev/null";
APT::Sandbox::User "root";
APT::Default-Release "";
APT::Install-Suggests "false";
Acquire::Languages "none";
Acquire::Retries "3";
Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11-icons::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11-icons-small::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11-icons-hidpi::DefaultEnabled "false";
Acquire::IndexTargets::deb::CNF::DefaultEnabled "false";
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
#clear DPkg::Post-Invoke;
`;

/** An apt package source, with the fields of the deb822 format. */
export interface Source {
  readonly uris: readonly string[];
  readonly suites: readonly string[];
  readonly components: readonly string[];
  /** Other fields, such as `Signed-By`; a value may have several lines. */
  readonly options: Readonly<Record<string, string>>;
}

/** Reads a `.sources` file (deb822), without entries that are disabled or have no binaries. */
export function parseDeb822(text: string): readonly Source[] {
  const stanzas = text.replace(/^#.*\n?/gm, '').split(/\n[ \t]*\n/);
  return stanzas.flatMap((stanza) => {
    const entries = stanza.matchAll(/^([A-Za-z-]+):[ \t]*(.*(?:\n[ \t].*)*)/gm);
    const fields = new Map(
      [...entries].map(
        ([, name = '', value = '']) => [name.toLowerCase(), value.trimEnd()] as const,
      ),
    );
    const words = (name: string): readonly string[] =>
      (fields.get(name) ?? '').split(/\s+/).filter((word) => word !== '');
    const isDisabled = fields.get('enabled')?.toLowerCase() === 'no';
    if (isDisabled || !words('types').includes('deb')) return [];
    const known = ['types', 'enabled', 'uris', 'suites', 'components'];
    const others = [...fields].filter(([name]) => !known.includes(name));
    const options = Object.fromEntries(others.map(([name, value]) => [capitalised(name), value]));
    const uris = words('uris');
    const suites = words('suites');
    const components = words('components');
    return [{ uris, suites, components, options }];
  });
}

/** Reads `sources.list`, and other files in its one-line form. */
export function parseOneLine(text: string): readonly Source[] {
  return text.split('\n').flatMap((line) => {
    const [, bracket = '', rest = ''] = /^\s*deb\s+(?:\[([^\]]*)\]\s+)?([^#]*)/.exec(line) ?? [];
    const [uri, suite, ...components] = rest.split(/\s+/).filter((word) => word !== '');
    if (uri === undefined || suite === undefined) return [];
    const options = [...bracket.matchAll(/([a-z-]+)=(\S+)/gi)].map(([, name = '', value = '']) => [
      optionField(name),
      value.replaceAll(',', ' '),
    ]);
    return [{ uris: [uri], suites: [suite], components, options: Object.fromEntries(options) }];
  });
}

const capitalised = (name: string): string =>
  name.replace(/(^|-)[a-z]/g, (letter) => letter.toUpperCase());
const optionField = (name: string): string =>
  ({ arch: 'Architectures', lang: 'Languages' })[name] ?? capitalised(name.toLowerCase());

/** Writes sources as a `.sources` file. */
export function renderSources(sources: readonly Source[]): string {
  return sources
    .map(({ uris, suites, components, options }) =>
      [
        'Types: deb',
        `URIs: ${uris.join(' ')}`,
        `Suites: ${suites.join(' ')}`,
        ...(components.length === 0 ? [] : [`Components: ${components.join(' ')}`]),
        ...Object.entries(options).map(([name, value]) => `${name}: ${value}`),
        '',
      ].join('\n'),
    )
    .join('\n');
}

/** The distribution, from `/etc/os-release`. */
export interface Release {
  /** The distribution's ID in /etc/os-release, such as `debian`, `ubuntu` or `linuxmint`. */
  readonly id: string;
  /** The distribution's own ID, followed by the distributions that it derives from. */
  readonly family: readonly string[];
  /**
   * The code name of the Debian or Ubuntu release whose packages the distribution uses; empty when
   * unknown.
   */
  readonly codename: string;
}

/** Reads the text of `/etc/os-release`. */
export function parseRelease(text: string): Release {
  const lines = text.matchAll(/^([A-Z_]+)=(.*)$/gm);
  const fields = new Map(
    [...lines].map(
      ([, key = '', value = '']) => [key, value.replace(/^(["'])(.*)\1$/, '$2')] as const,
    ),
  );
  const id = fields.get('ID') ?? '';
  const family = [id, ...(fields.get('ID_LIKE') ?? '').split(' ')].filter((name) => name !== '');
  const names = ['UBUNTU_CODENAME', 'DEBIAN_CODENAME', 'VERSION_CODENAME'];
  const codename = names.map((name) => fields.get(name)).find((name) => name !== undefined) ?? '';
  return { id, family, codename };
}

const ROLLING = ['stable', 'testing', 'unstable', 'sid', 'devel'];
const isOwn = (release: Release, suite: string): boolean =>
  suite === release.codename || ROLLING.includes(suite);

/** The sources of the machine's own release, with updates and security fixes. */
export const ownSources = (release: Release, sources: readonly Source[]): readonly Source[] =>
  sources.flatMap((source) => {
    const suites = source.suites.filter((suite) =>
      isOwn(release, suite.replace(/-(updates|security)$/, '')),
    );
    return suites.length === 0 ? [] : [{ ...source, suites }];
  });

/** Returns the apt suite with the distribution's newest packages. */
export const newestSuite = (release: Release): string =>
  release.family.includes('ubuntu') ? 'devel' : 'unstable';

/**
 * The apt sources for Debian `unstable` or Ubuntu `devel`, on the mirrors that the machine already
 * uses.
 */
export const newestSources = (release: Release, sources: readonly Source[]): readonly Source[] =>
  sources
    .filter(({ components }) => components.includes('main'))
    .filter(({ suites }) => suites.some((suite) => isOwn(release, suite)))
    .map((source) => ({ ...source, suites: [newestSuite(release)] }));
