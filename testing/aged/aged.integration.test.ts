import { slowTest } from '../tiers.ts';
import { buildAndOperate, TIMEOUT_MS } from './cluster.ts';

slowTest('an installation works after a year', { timeout: TIMEOUT_MS }, (t) => buildAndOperate(t));
