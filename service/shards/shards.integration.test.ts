// The stories share one stack, and run in this order: the first adds the shards.
import '../testing/stories/adding-shards.ts';
import '../testing/stories/sharded-api.ts';
import '../testing/stories/sharded-startup.ts';
import '../testing/stories/placement.ts';
