import type { Host } from '../../engine/fleet.ts';

/** The types of inputs. With `fleet play` a value comes from `-e` or a playbook, where a word may stand for a list and a number for a text. */

interface Input<Value> {
  readonly default: Value;
  readonly read: (given: unknown) => Value;
  /** The flag of the command that sets it. */
  readonly flag?: string;
}

const texts = (given: unknown): readonly string[] => [given ?? []].flat().map(String);

/** A playbook fails if it reads an input that is not set, unless it applies `default`. */
function ifSet<Value>(read: (given: unknown) => Value, flag?: string): Input<Value | undefined> {
  return { default: undefined, read: (given) => (given === undefined ? undefined : read(given)), flag };
}

export const yesOrNo = (flag?: string): Input<boolean> => ({ default: false, read: Boolean, flag });
export const listOf = (): Input<readonly string[]> => ({ default: [], read: texts });
export const optional = (flag?: string): Input<string | undefined> => ifSet(String, flag);
export const optionalList = (): Input<readonly string[] | undefined> => ifSet(texts);

/** A typed value for steps. No variable can make one, and neither templates nor the search for secrets change what is in it. */
export class Sealed {
  readonly #value: unknown;

  constructor(value: unknown) {
    this.#value = value;
  }

  static open(given: unknown): unknown {
    return given instanceof Sealed ? given.#value : undefined;
  }
}

export const sealed = <Value>(): Input<Value | undefined> =>
  ifSet((given) => Sealed.open(given) as Value | undefined);

export type InputValues<Table> = {
  readonly [Name in keyof Table]: Table[Name] extends Input<infer Value> ? Value : never;
};

export function inputReader<Values>(table: { readonly [Name in keyof Values]: Input<Values[Name]> }) {
  return <Name extends keyof Values & string>({ vars }: Pick<Host, 'vars'>, name: Name): Values[Name] =>
    table[name].read(vars.input?.(name));
}
