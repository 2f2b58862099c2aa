// A later release of machines.ts.

export { counter as added } from '../machines.ts';
export * from './machines.ts';
