import type { AnyStateMachine } from 'xstate';
import type { Migrate } from '../../../../../src/durable/executor/module/machines-module.ts';

/** The exports of a machines module. */
export interface Release {
  readonly account?: AnyStateMachine;
  readonly teller?: AnyStateMachine;
  readonly migrations?: Readonly<Record<string, Migrate>>;
  readonly provide?: () => object;
  readonly attributes?: unknown;
}

export let account: Release['account'];
export let teller: Release['teller'];
export let migrations: Release['migrations'];
export let provide: Release['provide'];
export let attributes: Release['attributes'];

/** Replaces this module's exports. Executors that have already loaded the module keep the previous ones. */
export function install(release: Release): void {
  ({ account, teller, migrations, provide, attributes } = release);
}
