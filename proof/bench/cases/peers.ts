import type { Case } from '../rounds.ts';
import { PROXY_CASES } from './gateway.ts';

/** `holdfast bench peers`. */
export const PEER_CASES: readonly Case[] = PROXY_CASES;
