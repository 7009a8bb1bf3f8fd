const { port1, port2 } = new MessageChannel();
port1.start();

/**
 * Resolves after one turn of the event loop. A message is delivered as a separate task, so all
 * pending promise callbacks have run by then.
 */
export const turn = (): Promise<void> =>
  new Promise((resolve) => {
    port1.addEventListener('message', () => resolve(), { once: true });
    port2.postMessage(null, []);
  });
