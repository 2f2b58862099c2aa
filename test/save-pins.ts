/** A Mocha plugin that makes searches save their results as the new pins. See pinned-seeds.ts. */
export function mochaGlobalSetup(): void {
  process.env.SYNOD_PIN = '1';
}
