import './scenarios/batches.ts';
import './scenarios/hung.ts';
import './scenarios/deadlines.ts';
import './scenarios/exactly-once.ts';
