import { LazyMap } from '../jinja/value.ts';
import { MAGIC_NAMES } from './magic-names.ts';

/** The variables of a host as seen through `hostvars`. */
export interface VariablesFromOutside {
  names(): readonly string[];
  has(name: string): boolean;
  hasForHostvars(name: string): boolean;
  getForHostvars(name: string): unknown;
}

/** `vars` and the values of `hostvars`: a dict that templates a variable when it is read. */
export class ScopeMap extends LazyMap {
  constructor(readonly variables: VariablesFromOutside) {
    super();
  }

  keys(): readonly string[] {
    const magic = [...MAGIC_NAMES].filter(
      (name) => name !== 'hostvars' && name !== 'vars' && name !== 'groups',
    );
    return [...this.variables.names(), ...magic.filter((name) => this.variables.has(name))];
  }

  has(key: string): boolean {
    return this.variables.hasForHostvars(key);
  }

  get(key: string): unknown {
    return this.variables.getForHostvars(key);
  }
}
