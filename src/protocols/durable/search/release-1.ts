// The first machines module of runs with `search`.
import { inLowerCase } from './label-machine.ts';

export * from '../deploys/release-1.ts';
export { label } from './label-machine.ts';

export const attributes: object = { label: inLowerCase };
