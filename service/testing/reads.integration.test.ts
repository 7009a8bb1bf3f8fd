// The import order matters: the first scenarios need a table with few rows to list, and the last
// scenario changes the primary.
import './scenarios/api.ts';
import './scenarios/cache.ts';
import './scenarios/fuzz.ts';
import './scenarios/pages.ts';
import './scenarios/ordinary-input.ts';
import './scenarios/manual-changes.ts';
import './scenarios/missing-triggers.ts';
import './scenarios/stop.ts';
import './scenarios/deposed.ts';
