import { stringify } from 'yaml';
import { grafanaDashboard } from '../../charts-ts/monitoring/grafana.ts';
import { ruleFile } from '../../charts-ts/monitoring/rules.ts';
import { kubernetesScrapeConfig } from '../../charts-ts/monitoring/scrape.ts';
import { loadSettings, type Sources } from '../../common/config/load.ts';
import { printWarnings } from '../../common/config/warnings.ts';
import { EXIT, UsageError, type Where } from '../../common/terminal/command.ts';
import { localScrapeConfig } from '../../platform/local/scrape-config.ts';
import { storedShards } from '../../platform/local/shards/paths.ts';
import { loadLocalConfig } from '../../platform/local/stack/config.ts';
import { withScaledCounts } from '../../platform/local/stack/scaled-counts.ts';

interface Options extends Where, Sources {
  /** The value of the Prometheus label `namespace` for a local installation. */
  readonly name?: string;
  /** Whether `--namespace` was given, in which case it overrides the `namespace` setting. */
  readonly hasNamespace: boolean;
}

type File = 'rules' | 'scrape-config' | 'dashboard';

const yamlOf = (value: object): string => stringify(value, { lineWidth: 0 });

function checkName({ name, target, hasNamespace }: Options): void {
  if (hasNamespace && target === 'local') {
    throw new UsageError(
      '--namespace requires --target kubernetes. To label a local installation, use --name.',
    );
  }
  if (name === undefined) return;
  if (target === 'kubernetes') {
    throw new UsageError(
      'On Kubernetes the namespace names the installation. Replace --name with --namespace.',
    );
  }
  if (!/^[A-Za-z0-9][\w.-]*$/.test(name)) {
    throw new UsageError(
      `--name ${JSON.stringify(name)} is not valid. Use letters, digits, ".", "_" and "-", such as shop-1.`,
    );
  }
}

function textOf(options: Options, file: File): string {
  const { target, data, name = 'local', set = [], hasNamespace, namespace } = options;
  const sources = {
    settings: options.settings,
    set: hasNamespace ? [...set, `namespace=${namespace}`] : set,
  };
  const isLocal = target === 'local';
  const { settings: given, warnings } = isLocal
    ? withScaledCounts(loadLocalConfig(sources), data)
    : loadSettings(target, sources);
  printWarnings(warnings);
  // Also count the shards in the data directory, because `holdfast scale` adds shards without
  // changing the settings.
  const shards = Math.max(given.mysql.shards, isLocal ? storedShards(data) : 1);
  const settings = { ...given, mysql: { ...given.mysql, shards } };
  if (file === 'dashboard') return grafanaDashboard(shards);
  if (file === 'rules') return yamlOf(ruleFile(settings, isLocal ? name : settings.namespace));
  const job = isLocal ? localScrapeConfig(settings, name) : kubernetesScrapeConfig(settings);
  return yamlOf({ scrape_configs: [job] });
}

/** `holdfast monitoring`: prints a file for Prometheus or Grafana. */
export async function monitoring(options: Options, file: File): Promise<number> {
  checkName(options);
  process.stdout.write(textOf(options, file));
  return EXIT.ok;
}
