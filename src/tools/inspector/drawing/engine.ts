import type { ELK, ELKConstructorArguments, ElkNode } from 'elkjs/lib/elk-api.js';

/** Runs ELK on a graph, and returns the graph with its positions. */
export type Engine = (graph: ElkNode) => Promise<ElkNode>;

/**
 * Connects to ELK in a worker, or in an object that imitates one. The build keeps ELK in files of its own, `elk.js`
 * and `elk-worker.cjs`, because it is large, has its own license, and is shared by the page and `synod chart`.
 */
export async function engineIn(worker: object): Promise<Engine> {
  const loaded = await import('elkjs/lib/elk-api.js');
  // The package declares an ES default export, but assigns the class to `module.exports`.
  const Client = loaded.default as unknown as new (options: ClientOptions) => ELK;
  const elk = new Client({ algorithms: ['layered'], workerFactory: () => worker });
  // The worker responds to its first request once it has started.
  await elk.knownLayoutCategories();
  return (graph) => elk.layout(graph);
}

/** ELK declares its worker with a type that exists only in browsers. */
interface ClientOptions extends Pick<ELKConstructorArguments, 'algorithms'> {
  readonly workerFactory: () => object;
}
