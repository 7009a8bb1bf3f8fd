import { withTarget } from '../../common/errors/hints.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import { platformAt, stackAt } from '../operations/running-stack.ts';

/**
 * Opens what a migrate command needs: the running stack, the record of maintenance operations, and
 * the stored credentials for the source server. These always come from shard 0, even if another
 * shard receives the data.
 */
export async function targetAt(where: Where) {
  const located = await platformAt(where).locate();
  const { shard: _shard, ...root } = located.root;
  const stack = await stackAt(root);
  const records = await platformAt(root).record();
  // Fail before any prompt if the installation is not running.
  await records.read();
  const logins = await stack.logins();
  const assignment = async () => (await logins.read()).value.assignment;
  const shard = where.shard ?? (located.shard || ((await assignment())?.shard ?? 0));
  const show = (text: string): void => print(printableLines(withTarget(text, root)));
  return { root, shard, stack, records, logins, assignment, show };
}

export type Target = Awaited<ReturnType<typeof targetAt>>;

/** On Ctrl-C, exits with a message that the operation continues in the background. */
export function detachOnInterrupt({ show }: Target, step: string): void {
  process.once('SIGINT', () => {
    show(
      `\nThe ${step} continues in the installation. Repeat this command to watch it, or run ` +
        'npx holdfast migrate status.',
    );
    process.exit(EXIT.failed);
  });
}
