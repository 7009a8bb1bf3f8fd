import { readConfig, text } from '../../common/config/environment.ts';
/* The main program of the Helm chart's Deployment. It is safe to kill at any time. */
import { CONTROLLER, CONTROLLER_IMAGE_VARIABLE } from '../../common/deployment/custom-resource.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { print } from '../../common/terminal/command.ts';
import packageJson from '../../package.json' with { type: 'json' };
import { Controller } from './controller/controller.ts';
import { Leadership } from './installation/lease.ts';

const { namespace, image } = readConfig(
  {
    namespace: { variable: 'POD_NAMESPACE', parse: text, meaning: 'namespace of this pod' },
    image: { variable: CONTROLLER_IMAGE_VARIABLE, parse: text, meaning: 'image of this pod' },
  },
  process.env,
);

function lead(kube: Kube, signal: AbortSignal): void {
  const { version } = packageJson;
  print(`This pod is the active controller, of holdfast ${version}.`);
  void new Controller(kube, { version, image }, print).run(signal);
}

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
await new Leadership(new Kube(namespace), print, CONTROLLER).run(lead, stop.signal);
process.exit(0);
