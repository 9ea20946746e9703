import { dirname } from 'node:path';
import type { Dict } from '../../core/dict.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { Play } from '../../engine/play.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { allVars, attemptUnlessCreated, type Context } from './context.ts';
import { locate } from './files.ts';
import { variablesOfFile } from './include-vars.ts';
import type { Located } from './located.ts';

/** The `vars_files` of a play. From a nested list, the first file that exists is used; later files override earlier ones. */
export class VarsFiles {
  /** The variables of the files before the first one whose name depends on the host. */
  readonly fixed: Dict;
  /** Variables of later files, if their names are known without a host. Used to render host patterns, role names and file names. */
  readonly guessed: Dict;
  readonly #late: readonly Located[];

  private constructor(
    private readonly context: Context,
    private readonly items: readonly Located[],
  ) {
    const first = items.findIndex((item) => (item.items ?? [item]).some(({ value }) => hasTemplate(value)));
    this.#late = first < 0 ? [] : items.slice(first);
    const known = first < 0 ? items : items.slice(0, first);
    const { scope, inherited } = context;
    this.fixed = merged(
      known.map((item) => attemptUnlessCreated(context, item.place, () => this.#read(item, scope)) ?? {}),
    );
    const guessing = scope.with(allVars(inherited)).with(this.fixed);
    this.guessed = merged(this.#late.map((item) => ifReadable(() => this.#read(item, guessing)) ?? {}));
  }

  static of(context: Context, node: Located | undefined): VarsFiles {
    return new VarsFiles(context, node === undefined || node.value === null ? [] : (node.items ?? [node]));
  }

  /** Reports missing files, as far as the variables of the inventory name them. */
  check(scopes: () => readonly Variables[]): void {
    for (const item of this.#late) {
      const checked = new Set<string>();
      for (const scope of scopes()) {
        const names = ifReadable(() => this.#names(item, scope));
        const id = JSON.stringify(names);
        if (names === undefined || checked.has(id)) continue;
        checked.add(id);
        attemptUnlessCreated(this.context, item.place, () => this.#first(item, names));
      }
    }
  }

  /** The variables that depend on the host or, if a task may change the files, all variables. Variables of roles override them. */
  late(roleVars: Dict): Pick<Play, 'varsFiles'> {
    const items = this.context.compilation.earlier.writesControlNode ? this.items : this.#late;
    if (items.length === 0) return {};
    return {
      varsFiles: (scope, hasFacts) => {
        let values: Dict = {};
        for (const item of items) {
          const inner = scope.with(values);
          const names = hasFacts ? this.#names(item, inner) : ifReadable(() => this.#names(item, inner));
          if (names !== undefined) values = { ...values, ...this.#first(item, names) };
        }
        return Object.fromEntries(Object.entries(values).filter(([name]) => !Object.hasOwn(roleVars, name)));
      },
    };
  }

  #read(item: Located, scope: Variables): Dict {
    return this.#first(item, this.#names(item, scope));
  }

  #names(item: Located, scope: Variables): readonly string[] {
    return (item.items ?? [item]).map(({ value, place }) => String(scope.template(value, place)));
  }

  #first(item: Located, names: readonly string[]): Dict {
    const { file, compilation } = this.context;
    const folders = [`${dirname(file)}/vars`, dirname(file)];
    for (const name of names.slice(0, -1)) {
      const path = ifReadable(() => locate(name, folders, item.place));
      if (path !== undefined) return variablesOfFile(path, compilation.files);
    }
    return variablesOfFile(locate(names.at(-1) ?? '', folders, item.place), compilation.files);
  }
}

function merged(values: readonly Dict[]): Dict {
  return Object.assign({}, ...values) as Dict;
}
