// A later release of machines.ts.

export { shipment } from '../acceptance-machines.ts';
export * from './machines.ts';
