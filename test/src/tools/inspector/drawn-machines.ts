import { createMachine } from 'xstate';

/* Machines that are hard to draw. */

export const billing = createMachine({
  id: 'billing',
  initial: 'trial',
  states: {
    trial: { on: { subscribe: 'active', cancel: 'cancelled' }, after: { 1000: 'pastDue' } },
    active: { on: { paymentFailed: 'pastDue', cancel: 'cancelled', refund: 'cancelled', renew: 'active' } },
    pastDue: { on: { paid: 'active', cancel: 'cancelled' }, after: { 5000: 'cancelled' } },
    cancelled: { on: { subscribe: 'active', restart: 'trial' } },
  },
});

export const player = createMachine({
  id: 'player',
  initial: 'off',
  on: { unplug: '.off' },
  states: {
    off: {
      on: {
        power: 'on',
        resume: 'on.track.last',
        preview: { target: ['on.track.playing', 'on.sound.muted'] },
      },
    },
    on: {
      type: 'parallel',
      on: { power: 'off' },
      states: {
        track: {
          initial: 'paused',
          states: {
            paused: { on: { play: 'playing' } },
            playing: { on: { pause: 'paused', fail: '#player.broken' } },
            last: { type: 'history' },
          },
        },
        sound: {
          initial: 'loud',
          states: { loud: { on: { mute: 'muted' } }, muted: { on: { mute: 'loud' } } },
        },
        light: {},
      },
    },
    broken: { type: 'final' },
  },
});

export const nested = createMachine({
  id: 'nested',
  initial: 'outer',
  on: { deep: '.outer.inner.二番目の状態' },
  states: {
    outer: {
      initial: 'inner',
      entry: 'anActionWithANameThatIsMuchWiderThanTheChildrenOfItsState'.repeat(2),
      on: { down: '.inner.first', again: { target: 'outer', reenter: true } },
      states: {
        inner: {
          initial: 'first',
          states: {
            first: { on: { 次へ: '二番目の状態', parent: '#nested.outer.inner', root: '#nested' } },
            二番目の状態: {
              on: { grandparent: '#nested.outer', ['a long event '.repeat(8)]: '#nested.größe 🚀' },
            },
          },
        },
      },
    },
    'größe 🚀': { on: { back: 'outer.inner.first' } },
  },
});

export const stateless = createMachine({ id: 'stateless' });
