/*
 * A Mocha plugin that hides NODE_EXTRA_CA_CERTS from the processes that the tests start. With that variable,
 * Node.js parses all root certificates when it starts, which triples its startup time.
 */

export function hideExtraCertificates(): void {
  if (process.env.NODE_EXTRA_CA_CERTS === undefined) return;
  process.env.SYNOD_EXTRA_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS;
  delete process.env.NODE_EXTRA_CA_CERTS;
}

export const mochaGlobalSetup = hideExtraCertificates;

/** Returns the environment for a program that connects to the npm registry, which may need the certificates. */
export function withExtraCertificates(): NodeJS.ProcessEnv {
  return { NODE_EXTRA_CA_CERTS: process.env.SYNOD_EXTRA_CA_CERTS, ...process.env };
}
