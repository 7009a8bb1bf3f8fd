/* The entry point of `npm run bench`, `conformance`, `footprint`, `measure` and `simulate`. */

import { run } from '../../cli/program.ts';
import { createScripts } from './program.ts';

void run(process.argv.slice(2), createScripts());
