// In this order: the first ones want a short list, and the last one takes another primary.
import './scenarios/api.ts';
import './scenarios/cache.ts';
import './scenarios/fuzz.ts';
import './scenarios/pages.ts';
import './scenarios/ordinary-input.ts';
import './scenarios/by-hand.ts';
import './scenarios/missing-triggers.ts';
import './scenarios/stop.ts';
import './scenarios/deposed.ts';
