export * from './machines.ts';

export const attributes = {
  patient: ({ context }: { context: { count: number } }) => ({ count: context.count }),
};
