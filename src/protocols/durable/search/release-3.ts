// Rolls the attributes function back.
import { inLowerCase } from './label-machine.ts';

export * from '../deploys/release-3.ts';
export { label } from './label-machine.ts';

export const attributes: object = { label: inLowerCase };
