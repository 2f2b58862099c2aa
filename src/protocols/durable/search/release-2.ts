// Changes the attributes function.
import { inUpperCase } from './label-machine.ts';

export * from '../deploys/release-2.ts';
export { label } from './label-machine.ts';

export const attributes: object = { label: inUpperCase };
