// Loaded before test files. A loop that fills the heap stops all timers, so no time limit fires,
// and Node's own report does not say where the loop is. A second thread prints its stack.
// service/testing/failover.integration.test.ts has once ended that way, for an unknown reason.
'use strict';

const { writeSync } = require('node:fs');
const { Session } = require('node:inspector');
const { Worker, isMainThread, workerData } = require('node:worker_threads');

/** A test file needs a few hundred MB. Node gives up at 2 to 4 GB. */
const SUSPICIOUS_MB = 1000;

function printStack() {
  const session = new Session();
  const files = new Map();
  session.connectToMainThread();
  session.on('Debugger.scriptParsed', ({ params }) => files.set(params.scriptId, params.url));
  session.on('Debugger.paused', ({ params }) => {
    const lines = params.callFrames.slice(0, 30).map(({ functionName, location }) =>
      `    at ${functionName} (${files.get(location.scriptId)}:${location.lineNumber + 1})\n`);
    writeSync(2, `This test file takes more than ${SUSPICIOUS_MB} MB. It is\n${lines.join('')}`);
    session.disconnect();
  });
  session.post('Debugger.enable');
  session.post('Debugger.pause');
}

if (isMainThread && process.env.NODE_TEST_CONTEXT !== undefined) {
  new Worker(__filename, { workerData: __filename, execArgv: [] }).unref();
} else if (workerData === __filename) {
  // Several stacks, since one may show only Node's own code.
  let left = 5;
  setInterval(() => {
    if (process.memoryUsage.rss() > SUSPICIOUS_MB * 1e6 && left-- > 0) printStack();
  }, 1000);
}
