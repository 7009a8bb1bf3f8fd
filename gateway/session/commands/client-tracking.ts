import { OWN_TRACKING, type Statement } from '../../decide/statements/statement.ts';
import type { Backend } from '../../members/backend.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { statusOffset } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';
import { readsWarnings } from '../state/previous-results.ts';
import type { Evaluation } from '../state/tracking.ts';
import { Warnings } from '../state/warnings.ts';
import type { Recorder } from '../transaction/recorder.ts';
import { resignal, signal } from './command.ts';
import type { Course, Steps } from './course.ts';

/* Statements that read or set the client's values of `session_track_*`, which the gateway emulates. */

const MIXED_TRACKING = signal(
  ERRNO.notSupported,
  '42000',
  'The gateway cannot combine session_track variables with ROW_COUNT() or warning counts. Use two statements',
);
const HIDDEN_TRACKING = signal(
  ERRNO.notSupported,
  '42000',
  "This would read the gateway's session_track values. Use a SELECT without FROM, outside a transaction",
);

export const concernsTracking = ({
  setsTracking,
  readsTracking,
  pin,
  ifSingle,
}: Statement): boolean =>
  (setsTracking ?? readsTracking) !== undefined || (pin === OWN_TRACKING && ifSingle === undefined);

function adopt({ state, previous }: Recorder, evaluation: Evaluation, response: Response): void {
  const { warnings } = evaluation;
  if (response.error !== undefined) return;
  state.tracking.adopt(evaluation, response);
  if (warnings === undefined || response.warnings > 0) return;
  previous.overwritten(warnings);
  const [ok] = response.packets.payloads();
  ok?.writeUInt16LE(evaluation.response.warnings, statusOffset(ok) + 2);
}

/**
 * Adds the emulation to the steps of a statement that {@link concernsTracking}.
 * @throws ConnectionLost, SessionEnded, ServerError
 */
export async function withTracking(
  backend: Backend,
  recorder: Recorder,
  statement: Statement,
  { clock, setup }: Steps,
): Promise<Course> {
  const { state, previous } = recorder;
  const { tracking } = state;
  const { setsTracking, readsTracking, pin, uses } = statement;
  // The emulation's own statements overwrite ROW_COUNT() and the warnings.
  if (uses.includes('rowCount') || readsWarnings(uses)) return { instead: MIXED_TRACKING };
  if (tracking.hidesValuesFrom(statement)) return { instead: HIDDEN_TRACKING };
  const evaluation = setsTracking && (await tracking.evaluate(backend, setsTracking));
  const error = evaluation?.response.error;
  if (error !== undefined) return { instead: resignal(error) };
  const isLent = readsTracking === 'alone';
  let first = isLent ? tracking.lend() : [];
  if (pin === OWN_TRACKING || evaluation?.variables.wantAllGtids === true) {
    state.pinTo(OWN_TRACKING);
    first = tracking.handOver(evaluation?.variables);
  }
  const cleanUp: Steps['cleanUp'] = async (response) => {
    const kept = isLent ? await Warnings.read(backend, response) : undefined;
    if (isLent) await tracking.takeBack(backend);
    return () => {
      if (isLent) previous.overwritten(kept);
      if (evaluation !== undefined) adopt(recorder, evaluation, response);
    };
  };
  const detail = evaluation && 'all';
  return { clock, setup: [...first, ...setup], detail, cleanUp, wraps: false };
}
