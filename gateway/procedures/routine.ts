import { OPERATOR_DATABASE } from '../../common/names.ts';

export const qualified = (name: string): string => `${OPERATOR_DATABASE}.${name}`;

/** The statement that creates each routine, by its qualified name. */
export type Routines = Readonly<Record<string, string>>;
