/** Returns the nodes of one cycle in the direction of its edges, or undefined if there is none. */
export function findCycle<Node>(
  edges: Iterable<readonly [from: Node, to: Node]>,
): Node[] | undefined {
  const unvisited = Map.groupBy(edges, ([from]) => from);
  for (const root of unvisited.keys()) {
    // A depth-first search without recursion, since a path can span the whole history.
    const path = [root];
    const onPath = new Set(path);
    for (let node = path.at(-1); node !== undefined; node = path.at(-1)) {
      const next = unvisited.get(node)?.pop()?.[1];
      if (next === undefined) {
        path.pop();
        onPath.delete(node);
      } else if (onPath.has(next)) return path.slice(path.indexOf(next));
      else {
        path.push(next);
        onPath.add(next);
      }
    }
  }
  return undefined;
}

/** Shortens a cycle until none of its nodes precedes any but the next. */
export function shorten<Node>(
  cycle: readonly Node[],
  precedes: (a: Node, b: Node) => boolean,
): readonly Node[] {
  const twice = [...cycle, ...cycle];
  for (let length = 2; length < cycle.length; length += 1) {
    const at = cycle.findIndex((first, index) =>
      precedes(twice[index + length - 1] as Node, first),
    );
    if (at >= 0) return shorten(twice.slice(at, at + length), precedes);
  }
  return cycle;
}
