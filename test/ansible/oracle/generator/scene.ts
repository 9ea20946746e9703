import type { Dice } from '../../inventory/random-inventory.ts';

/** A task, a block or the arguments of a module, as YAML has them. */
export type Mapping = Readonly<Record<string, unknown>>;

/** Makes one task, or several that belong together. */
export type TaskMaker = (scene: Scene) => Mapping | readonly Mapping[];

/** See node/prepare.sh for its content. */
export const tree = '/srv/t';

/** The paths in each list lead to the same file. */
const aliases: readonly (readonly string[])[] = [
  ['a', 'soft', 'hard'],
  ['a', 'soft'],
  ['d/c', 'via/c'],
  ['b'],
  ['new', 'dangling'],
  ['d/n', 'via/n'],
  ['shared/s', 'shared/n'],
].map((names) => names.map((name) => `${tree}/${name}`));

/** The random choices of one playbook, and a rough model of the node that keeps most of its tasks from failing. */
export class Scene {
  readonly #files: readonly string[];
  /** Paths, accounts and units that probably do not exist at this point of the playbook. */
  readonly #missing = new Set<string>([
    ...['new', 'dangling', 'd/n', 'via/n', 'shared/n', 'e', 'e/f/g', 'shared/e'].map(
      (name) => `${tree}/${name}`,
    ),
    ...['bob', 'staff2', 'demo-new', 'demo-daemon'],
  ]);

  readonly #uses = new Map<string, string>();

  constructor(readonly dice: Dice) {
    // Few paths, so that tasks meet.
    this.#files = [...dice.pick(aliases.slice(0, 3)), ...dice.pick(aliases.slice(2))];
  }

  /** One of the choices; rarely one that does not exist. */
  existing(choices: readonly string[], fallback: string): string {
    const there = choices.filter((choice) => !this.#missing.has(choice));
    if (this.dice.chance(4)) return this.dice.pick(choices);
    return there.length === 0 ? fallback : this.dice.pick(there);
  }

  /** Never one that is known to be missing: see "Defects of Ansible" in the README. */
  #account(choices: readonly string[], fallback: string): string {
    const name = this.existing(choices, fallback);
    return this.#missing.has(name) ? fallback : name;
  }

  existingFile(): string {
    return this.existing(this.#files, `${tree}/b`);
  }

  anyFile(): string {
    return this.dice.pick(this.#files);
  }

  created(name: string): string {
    this.#missing.delete(name);
    return name;
  }

  removed(name: string): string {
    const names = aliases.slice(1, -1).find((paths) => paths.includes(name));
    for (const each of names === undefined || /soft|dangling/.test(name) ? [name] : names)
      this.#missing.add(each);
    return name;
  }

  /** Whether a path may have this use. It keeps the first that is asked for, in whichever order the tasks run. */
  reserves(path: string, use: string): boolean {
    if (!this.#uses.has(path)) this.#uses.set(path, use);
    return this.#uses.get(path) === use;
  }

  /** An argument with one of the values, in `percent` of the calls. */
  maybe(percent: number, name: string, ...values: readonly unknown[]): Mapping {
    return this.dice.chance(percent) ? { [name]: this.dice.pick(values) } : {};
  }

  /** Text, which may depend on variables that earlier tasks set. */
  word(): string {
    return this.dice.pick(['one', 'two', 'four', 'five', 'key=2', '{{ word }}', "it's $x"]);
  }

  /** The arguments that all modules for files have. */
  attributes(percent: number): Mapping {
    return {
      ...this.maybe(percent, 'mode', '0600', '0644', '0755', '0664', 'g+w', 'u=rwX,go=rX', 'o-r'),
      ...this.maybe(percent / 2, 'owner', 'root', 'ann', '1501', this.#account(['ann', 'bob'], 'nobody')),
      ...this.maybe(percent / 2, 'group', 'root', 'crew', this.#account(['crew', 'staff2'], 'adm')),
    };
  }
}

/** Whether a path is a symbolic link or may become one. Some tasks avoid these: see "Defects of Ansible" in the README. */
export function mayBeLink(path: string): boolean {
  return /\/(?:soft|dangling|new|n)$/.test(path);
}
