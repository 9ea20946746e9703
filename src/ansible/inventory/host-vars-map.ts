import type { Variables } from '../../engine/fleet.ts';
import { LazyMap } from '../jinja/value.ts';
import { HostVariables, ScopeMap } from './host-variables.ts';

/** `hostvars`. The caller finds the variables of a host, because a run adds registered results. */
export class HostVarsMap extends LazyMap {
  constructor(
    readonly names: readonly string[],
    readonly find: (name: string) => Variables | undefined,
  ) {
    super();
  }

  keys(): readonly string[] {
    return this.names;
  }

  has(key: string): boolean {
    return this.find(key) !== undefined;
  }

  get(key: string): unknown {
    const variables = this.find(key);
    return variables instanceof HostVariables ? new ScopeMap(variables) : undefined;
  }
}
