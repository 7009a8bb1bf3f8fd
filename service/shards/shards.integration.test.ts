// The scenarios share one stack, and run in this order: the first adds the shards.
import '../testing/scenarios/adding-shards.ts';
import '../testing/scenarios/sharded-api.ts';
import '../testing/scenarios/sharded-startup.ts';
import '../testing/scenarios/placement.ts';
