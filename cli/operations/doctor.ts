import { loadSettings, type Sources } from '../../common/config/load.ts';
import { printWarnings } from '../../common/config/warnings.ts';
import { withTarget } from '../../common/errors/hints.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { passes } from '../../platform/doctor/finding.ts';
import { reportLines, type Report } from '../../platform/doctor/report.ts';

interface Options extends Where, Sources {
  readonly json?: boolean;
  readonly hasNamespace: boolean;
}

async function onThisMachine({ data, settings, set }: Options): Promise<Report> {
  const { localConfig } = await import('../../platform/local/stack/config.ts');
  const { withScaledCounts } = await import('../../platform/local/stack/scaled-counts.ts');
  const { observeMachine } = await import('../../platform/local/doctor/observe-machine.ts');
  const { checkMachine } = await import('../../platform/local/doctor/judge-machine.ts');
  const config = withScaledCounts(localConfig({ settings, set }), data);
  return checkMachine(await observeMachine(data, config));
}

async function onKubernetes(options: Options): Promise<Report> {
  const { settings: file, set = [], hasNamespace } = options;
  const { observeCluster } = await import('../../platform/kubernetes/doctor/observe.ts');
  const { checkCluster } = await import('../../platform/kubernetes/doctor/check.ts');
  const { settings, warnings } = loadSettings('kubernetes', {
    settings: file,
    set: hasNamespace ? [...set, `namespace=${options.namespace}`] : set,
  });
  printWarnings(warnings);
  const prefersSettings = file !== undefined || set.length > 0;
  const report = checkCluster(await observeCluster(settings, prefersSettings));
  const complete = (text: string): string =>
    withTarget(text, { target: 'kubernetes', namespace: settings.namespace });
  const findings = report.findings.map((finding) => ({
    ...finding,
    cause: complete(finding.cause),
    remedy: finding.remedy === null ? null : complete(finding.remedy),
  }));
  return { ...report, findings };
}

/** `holdfast doctor`. Fails if a check finds an error, or cannot run. */
export async function doctor(options: Options): Promise<number> {
  const { target, json } = options;
  const report = await (target === 'kubernetes' ? onKubernetes : onThisMachine)(options);
  const passed = passes(report.findings);
  if (json === true) print(JSON.stringify({ target, passed, ...report }, undefined, 2));
  else print(reportLines(report).join('\n'));
  return passed ? EXIT.ok : EXIT.failed;
}
