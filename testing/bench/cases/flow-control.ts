import { resetTable, runWorkload } from '../load/sysbench.ts';
import { rowOf } from '../results.ts';
import { alternate, type Case, type Subject } from '../rounds.ts';
import { application, startLoneGateway } from '../servers/application.ts';

const WORKLOAD = { script: ['oltp_read_write'], clients: 4 };

export const flowControlCost: Case = {
  name: 'flow-control-cost',
  says: `sysbench oltp_read_write with ${WORKLOAD.clients} threads, with and without flow control`,
  run: async (context) => {
    const { testBed } = context;
    const { gatewayPort, password } = await application(testBed);
    await resetTable(testBed, { port: gatewayPort, password });
    const subject = (what: string, port: number): Subject => ({
      what,
      run: (seconds) => runWorkload(testBed, { port, password }, WORKLOAD, seconds),
    });
    const on = await startLoneGateway(testBed, 61);
    const off = await startLoneGateway(testBed, 62, { GATEWAY_FLOW_CONTROL_SECONDS: '0' });
    const results = await alternate(
      [subject('with flow control', on.port), subject('without', off.port)],
      context,
    );
    const [limited = [], values = []] = results.map((runs) =>
      runs.map(({ perSecond }) => perSecond),
    );
    return [
      rowOf('with flow control', 'transactions/s', limited, {
        what: 'without',
        values,
        target: ['≥', 0.97],
      }),
    ];
  },
};
