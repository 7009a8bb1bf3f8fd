import { PORTS, SECRET } from '../../common/deployment/kubernetes.ts';
import { operatorToken } from '../../common/deployment/operator-api.ts';
import { Api, defaultKubeConfig, pathsOf } from '../../common/kubernetes-client/api.ts';
import { USERS } from '../../common/names.ts';
import { EXIT } from '../../common/terminal/command.ts';
import { formatResponse, requestFor, USAGE } from './order-aliases.ts';
import { readSecret } from './secret.ts';

/*
 * Sends a command to the operator and prints the response. `npx holdfast --target kubernetes …`
 * runs this script in the active operator's pod, with an API path and a JSON body: `order.ts
 * /switchover '{"to": "mysql-1"}'`.
 */

/** The request timeout, which is longer than any of the operator's own timeouts, ms. */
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

/**
 * Sends a request to the operator in this pod, prints the response, and returns whether it
 * succeeded.
 * @param format turns the JSON response into the output
 */
async function send(
  path: string,
  body?: string,
  format = (json: string) => json,
): Promise<boolean> {
  const url = `http://127.0.0.1:${process.env['OPERATOR_PORT'] ?? PORTS.operator}`;
  try {
    const response = await fetch(url + path, {
      method: path === '/status' ? 'GET' : 'POST',
      headers: { authorization: `Bearer ${operatorToken(await password())}` },
      signal: AbortSignal.timeout(TIMEOUT_MS),
      ...(body === undefined ? {} : { body }),
    });
    process.stdout.write(`${format(await response.text())}\n`);
    return response.ok;
  } catch (error) {
    const { message, cause = { message } } = error as Error & { readonly cause?: Error };
    process.stderr.write(
      `The request to the operator at ${url} failed: ${cause.message}. Check the status ` +
        'before you retry: npx holdfast --target kubernetes status.\n',
    );
    process.exitCode = EXIT.failed;
    return false;
  }
}

const args = process.argv.slice(2);
const [path = '/status', body] = args;
const alias = requestFor(args);
if (path.startsWith('/')) {
  // Exit with 0 even if the operator refuses: the caller reads the refusal from the JSON.
  await send(path, body);
} else if (alias === undefined) {
  process.stderr.write(USAGE);
  process.exitCode = EXIT.usage;
} else {
  process.stderr.write(
    `Warning: "order.ts ${path}" is deprecated. Use "npx holdfast --target kubernetes ${path}".\n`,
  );
  if (!(await send(alias[0], alias[1], formatResponse))) process.exitCode = EXIT.failed;
}
