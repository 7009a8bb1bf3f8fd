import { ofType, type Finding, type Hold, type Operation } from '../history.ts';

/** Whether neither client can have lost the lock before the other got it. */
const overlap = (a: Hold | undefined, b: Hold | undefined): boolean =>
  a !== undefined && b !== undefined && a.fromMs < b.untilMs && b.fromMs < a.untilMs;

/** Checks that the round's row lock and its named lock each had one holder at a time. */
export function checkLocks(operations: readonly Operation[]): Finding[] {
  const lost = ofType(operations, 'named lock').find(({ wasLost }) => wasLost === true);
  const text = 'A session lost its named lock, although its connection stayed open.';
  return [
    ...heldTwice(ofType(operations, 'row lock')),
    ...heldTwice(ofType(operations, 'named lock')),
    ...(lost === undefined ? [] : [{ kind: 'lock lost', text, operations: [lost] } as const]),
  ];
}

function heldTwice(uses: readonly Operation<'row lock' | 'named lock'>[]): Finding[] {
  for (const one of uses) {
    const other = uses.find((use) => use !== one && overlap(one.hold, use.hold));
    if (other === undefined) continue;
    const text = `Two sessions held the same ${one.type} at once.`;
    return [{ kind: 'lock held twice', text, operations: [one, other] }];
  }
  return [];
}
