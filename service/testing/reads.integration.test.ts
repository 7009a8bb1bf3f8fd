// In this order: the first ones want a short list, and the last one takes another primary.
import './stories/api.ts';
import './stories/cache.ts';
import './stories/fuzz.ts';
import './stories/pages.ts';
import './stories/ordinary-input.ts';
import './stories/by-hand.ts';
import './stories/missing-triggers.ts';
import './stories/stop.ts';
import './stories/deposed.ts';
