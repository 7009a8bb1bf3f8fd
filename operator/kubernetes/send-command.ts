import { NO_TIMEOUT_MS } from '../../common/async/no-timeout.ts';
import { PORTS, SECRET } from '../../common/deployment/kubernetes.ts';
import { OPERATOR_API, operatorToken } from '../../common/deployment/operator-api.ts';
import { Api, defaultKubeConfig, pathsOf } from '../../common/kubernetes-client/api.ts';
import { USERS } from '../../common/names.ts';
import { ask } from '../../common/system/http.ts';
import { EXIT } from '../../common/terminal/command.ts';
import { readSecret } from './secrets/secret.ts';

/*
 * Sends a command to the operator and prints the response. `npx holdfast --target kubernetes …`
 * runs this script in the active operator's pod, with an API path and a JSON body: `send-command.ts
 * /switchover '{"to": "mysql-1"}'`.
 */

/** The request timeout, ms. `data keep` has none, because it converts tables. */
const TIMEOUT_MS = 120_000;

/**
 * Reads the operator's password from the environment, or else from the Secret. The first operator
 * pod has no password in its environment, because that pod itself fills the Secret after starting.
 */
async function password(): Promise<string> {
  const { MYSQL_OPERATOR_PASSWORD: own = '', POD_NAMESPACE: namespace = '' } = process.env;
  if (own !== '') return own;
  const path = pathsOf(namespace).secrets(SECRET.name);
  return (await readSecret(new Api(defaultKubeConfig()), path))?.values[USERS.operator] ?? '';
}

const [path = '/status', body] = process.argv.slice(2);
const port = Number(process.env['OPERATOR_PORT'] ?? PORTS.operator);
try {
  const request = {
    method: path === '/status' ? 'GET' : 'POST',
    path,
    headers: { authorization: `Bearer ${operatorToken(await password())}` },
    ...(body === undefined ? {} : { body }),
  } as const;
  // Not fetch, which times out after five minutes.
  const timeoutMs = path === OPERATOR_API.keepData ? NO_TIMEOUT_MS : TIMEOUT_MS;
  const response = await ask(port, request, AbortSignal.timeout(timeoutMs));
  // Exit with 0 even if the operator refuses: the caller reads the refusal from the JSON.
  process.stdout.write(`${response.body}\n`);
} catch (error) {
  const { message, cause = { message } } = error as Error & { readonly cause?: Error };
  process.stderr.write(
    `The request to the operator at http://127.0.0.1:${port} failed: ${cause.message}. Check the ` +
      'status before you retry: npx holdfast --target kubernetes status.\n',
  );
  process.exitCode = EXIT.failed;
}
