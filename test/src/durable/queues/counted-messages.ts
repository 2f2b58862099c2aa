// A machines module that counts the messages which its thread sends and receives. Each message between threads has the caller
// or the executor at one end, and the shards at the other.
import { MessagePort } from 'node:worker_threads';
import { fromSteps, type Steps } from 'synod/actor';

let count = 0;
const ports = new WeakSet<MessagePort>();
const { postMessage } = MessagePort.prototype;
MessagePort.prototype.postMessage = function (this: MessagePort, ...values: Parameters<typeof postMessage>) {
  // Only frames are binary. By the first one, the port has its own listener, so this one takes no message away.
  if (values[0] instanceof Uint8Array) {
    count += 1;
    if (!ports.has(this)) ports.add(this.on('message', () => count++));
  }
  postMessage.apply(this, values);
};

export const countHere = (): number => count;

export const flow = fromSteps(async ({ step }: Steps) => {
  for (const name of ['one', 'two', 'three']) await step(name, async () => {});
  return count;
});
