import type { FaultCommand } from '../protocol.ts';
import { byId, escaped, fill } from './elements.ts';

const dialog = byId('confirmation') as HTMLDialogElement;

dialog.addEventListener('click', (event) => {
  event.stopPropagation();
  const button = (event.target as Element).closest('button');
  if (button !== null) dialog.close(button.value);
});

/** Shows the server's description of each fault, and resolves to whether the user confirms them. */
export function confirm(faults: readonly FaultCommand[]): Promise<boolean> {
  // A click on Inject must not confirm faults that the user has not seen.
  if (dialog.open) return Promise.resolve(false);
  const items = faults.map(({ confirmed = '' }) => `<li>${escaped(confirmed)}</li>`);
  fill(byId('confirmation-faults'), items.join(''));
  dialog.returnValue = '';
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener('close', () => resolve(dialog.returnValue === 'yes'), { once: true });
  });
}
