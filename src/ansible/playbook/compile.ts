import { dirname, resolve } from 'node:path';
import { withFixLine } from '../../core/declare-error.ts';
import type { Dict } from '../../core/dict.ts';
import { type FleetError, FleetErrors, type Place, type Problem } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { Fleet, Variables } from '../../engine/fleet.ts';
import type { TaskBecome } from '../../engine/play.ts';
import { noSearchPaths, type SearchPaths } from '../config/search-paths.ts';
import { collectionPlaybook, playbookCollection } from './collections.ts';
import { type CompiledPlay, compilePlay, type FactsByHost, type PlayOptions } from './compile-play.ts';
import {
  attempt,
  type Compilation,
  type Context,
  type Inherited,
  isTooDeep,
  newPlay,
  nothingInherited,
  refuse,
  report,
  type Settings,
} from './context.ts';
import {
  importNotFileName,
  playbookImportLoop,
  playbookNotList,
  playHostsMissing,
  playNotMapping,
} from './error-codes.ts';
import { locate, PlaybookFiles } from './files.ts';
import { importKeywords } from './keywords.ts';
import { entryOf, type Located } from './located.ts';
import { PlaybookSize } from './playbook-size.ts';
import { searchPathsIn } from './role-search.ts';
import { inherit, readKeywords, templateNow } from './settings.ts';
import { startingAt } from './start-at.ts';
import { type StepLibrary, withPlaybookSteps } from './step-library.ts';
import { compileFile } from './tasks.ts';
import type { PromptQuestion } from './vars-prompt.ts';

export interface CompileOptions extends PlayOptions {
  /** Variables for names of hosts, files, roles and tags. Default: the fleet's variables without a host. */
  readonly scope?: Variables;
  readonly steps: StepLibrary;
  /** The default for tasks that neither set nor inherit `become`: `-b`, `--become-user`. */
  readonly become?: TaskBecome;
  /** The default for plays and tasks that neither set nor inherit `any_errors_fatal`. */
  readonly anyErrorsFatal?: boolean;
  /** Name (or shell pattern) of the first task to run. */
  readonly startAt?: string;
  /** The value of `playbook_dir`, and where files are searched last. Default: the playbook directory. */
  readonly playbookFolder?: string;
  /** Default: only the roles and collections beside the playbook are found. */
  readonly searchPaths?: SearchPaths;
  /** The inventory with the variables beside a playbook that is imported from another directory. Default: the same for all. */
  readonly fleetBeside?: (folder: string) => Promise<Fleet>;
  /**
   * Gathers the facts of the hosts of these plays. Called only if a file that facts may select has an error. Without it, and for
   * names that facts do not decide, such an error is a warning.
   */
  readonly gatherFacts?: (plays: readonly CompiledPlay[]) => Promise<FactsByHost>;
  /** Prompts on the terminal. Without it, a prompted variable that -e does not set is an error. */
  readonly prompt?: (query: PromptQuestion) => Promise<string | Secret>;
  /** Decrypts vault text. */
  readonly decrypt?: (ciphertext: string, where: Place) => unknown;
  readonly onWarning?: (warning: Problem) => void;
}

/**
 * Turns a playbook into plays, and finds all errors that can be found without a connection.
 *
 * @throws FleetError or FleetErrors with PLAYBOOK_… codes and source positions
 */
export async function compilePlaybook(path: string, given: CompileOptions): Promise<readonly CompiledPlay[]> {
  // The playbook may be compiled several times, with one set of warnings.
  const isNew = isNewProblem();
  const onWarning = (warning: Problem): void => {
    if (isNew(warning)) given.onWarning?.(warning);
  };
  let facts: FactsByHost | undefined;
  const file = resolve(path);
  const fleets = new Map([[dirname(file), given.fleet]]);
  const compiled = async (answers: Dict, willAsk: boolean): Promise<Compiler> => {
    for (;;) {
      const compiler = new Compiler({ ...given, onWarning, facts }, fleets, answers, willAsk);
      compiler.compile(file);
      // Names of hosts and files may depend on the variables or facts that are missing, so the playbook is compiled again.
      if (compiler.missingFleets.size > 0 && given.fleetBeside !== undefined)
        for (const folder of compiler.missingFleets) fleets.set(folder, await given.fleetBeside(folder));
      else if (compiler.needsFacts && facts === undefined && given.gatherFacts !== undefined)
        facts = await given.gatherFacts(compiler.plays);
      else return compiler.checked();
    }
  };
  if (given.isSyntaxCheck === true) return (await compiled({}, true)).plays;
  const answers: Record<string, unknown> = {};
  if (given.prompt !== undefined) {
    // Errors are reported before the first prompt.
    const prechecked = await compiled({}, true);
    for (const query of prechecked.questions) answers[query.name] = await given.prompt(query);
    if (prechecked.questions.length === 0) return prechecked.plays;
  }
  return (await compiled(answers, false)).plays;
}

function asPossibleError(error: FleetError): Problem {
  return { ...error.toFault(), ...withFixLine(error, 'A host fails if it selects this file.') };
}

/** A play that is found, but not compiled yet. */
interface FoundPlay {
  readonly context: Context;
  readonly node: Located;
}

class Compiler {
  readonly questions: PromptQuestion[] = [];
  /** Directories of imported playbooks whose variables were not read yet. */
  readonly missingFleets = new Set<string>();
  plays: readonly CompiledPlay[] = [];
  readonly #compilation: Compilation;
  readonly #scope: Variables;
  readonly #warnings: Problem[] = [];

  constructor(
    private readonly options: CompileOptions,
    private readonly fleets: ReadonlyMap<string, Fleet>,
    private readonly answers: Dict,
    private readonly willAsk: boolean,
  ) {
    const yamlOptions = { decrypt: options.decrypt };
    this.#compilation = {
      compileFile,
      files: new PlaybookFiles(yamlOptions),
      steps: withPlaybookSteps(options.steps, yamlOptions),
      selection: { only: options.tags ?? [], skip: options.skipTags ?? [] },
      searchPaths: options.searchPaths ?? noSearchPaths,
      isSyntaxCheck: options.isSyntaxCheck === true,
      errors: [],
      possibleErrors: [],
      warn: (warning) => this.#warnings.push(warning),
      size: new PlaybookSize(),
      earlier: { writesControlNode: false, variables: new Set() },
    };
    this.#scope = (options.scope ?? options.fleet.vars).with(options.extraVars ?? {});
  }

  /** @throws FleetError PLAYBOOK_TOO_LARGE */
  compile(file: string): void {
    // All plays are counted first, because each one costs time and memory for each of its hosts.
    const found = this.#playbook(file, { file }, [], { ...nothingInherited, settings: this.#settings() });
    this.#compilation.size.check();
    this.plays = found.map((play) => this.#play(play));
  }

  /** Whether only the facts of the hosts can decide if the playbook has an error. */
  get needsFacts(): boolean {
    const { errors, possibleErrors } = this.#compilation;
    return errors.length === 0 && possibleErrors.length > 0;
  }

  /** Passes on the warnings. @throws FleetErrors with all errors of the playbook */
  checked(): this {
    const possible = this.#compilation.possibleErrors.map(asPossibleError);
    for (const warning of [...this.#warnings, ...possible]) this.options.onWarning?.(warning);
    // Hosts, roles and files may be named by the answers that are still to come.
    const isFinal = ({ code }: Problem): boolean =>
      this.questions.length === 0 || code !== 'PLAYBOOK_NOT_KNOWN_YET';
    FleetErrors.throwIfAny(this.#compilation.errors.filter(isFinal).filter(isNewProblem()));
    if (this.options.startAt !== undefined) this.plays = startingAt(this.plays, this.options.startAt);
    return this;
  }

  #settings(): Settings {
    const { become, anyErrorsFatal } = this.options;
    return {
      ...(become === undefined ? {} : { become: become.enabled, becomeUser: become.user }),
      ...(anyErrorsFatal === true ? { anyErrorsFatal } : {}),
    };
  }

  #context(file: string, chain: readonly string[], inherited: Inherited): Context {
    return {
      compilation: this.#compilation,
      play: newPlay(this.options.playbookFolder ?? dirname(file)),
      scope: this.#scope,
      file,
      chain,
      imports: chain,
      depth: chain.length - 1,
      inherited: { ...inherited, collections: playbookCollection(dirname(file)) },
      handlers: false,
      isPrecheck: false,
    };
  }

  #playbook(
    file: string,
    namedAt: Place,
    above: readonly string[],
    inherited: Inherited,
  ): readonly FoundPlay[] {
    const chain = [...above, file];
    const context = this.#context(file, chain, inherited);
    const node = attempt(context, undefined, () =>
      this.#compilation.files.yaml(
        file,
        namedAt.line === undefined ? undefined : namedAt,
        this.#compilation.errors,
      ),
    );
    if (node === undefined) return [];
    const { value, items = [] } = node;
    if (items.length === 0) {
      report(context, { ...playbookNotList({ value }), where: node.place });
    }
    return items.flatMap((item) => this.#item(context, item));
  }

  #item(context: Context, node: Located): readonly FoundPlay[] {
    if (!this.#compilation.size.add('plays', node.place)) return [];
    if (node.entries === undefined) {
      return refuse(context, { ...playNotMapping({ value: node.value }), where: node.place });
    }
    const imported = (
      [
        'import_playbook',
        'ansible.builtin.import_playbook',
        'ansible.legacy.import_playbook',
        'include',
      ] as const
    )
      .map((key) => entryOf(node, key))
      .find((entry) => entry !== undefined);
    if (imported !== undefined) return this.#import(context, node, imported.key, imported.node);
    if (entryOf(node, 'hosts') === undefined) {
      const close = node.entries.find(({ key }) => nearest(key, ['hosts']) !== undefined);
      return refuse(context, {
        ...playHostsMissing({ near: close?.key, looksLikeTask: looksLikeTask(node) }),
        where: close?.keyPlace ?? node.place,
      });
    }
    return [{ context, node }];
  }

  #play({ context, node }: FoundPlay): CompiledPlay {
    const play = compilePlay(context, node, {
      ...this.options,
      fleet: this.#fleetFor(dirname(context.file)),
      scope: this.#scope,
      answers: this.answers,
      questions: this.willAsk ? this.questions : undefined,
    });
    this.#compilation.size.check();
    return play;
  }

  /** As in Ansible, the group_vars and host_vars of a play are those beside its own playbook. */
  #fleetFor(folder: string): Fleet {
    const fleet = this.fleets.get(folder);
    if (fleet === undefined) this.missingFleets.add(folder);
    return fleet ?? this.options.fleet;
  }

  #import(context: Context, node: Located, key: string, target: Located): readonly FoundPlay[] {
    const words = readKeywords(context, node, importKeywords, 'playbook import', (other) => other === key);
    if (typeof target.value !== 'string' || target.value.trim() === '') {
      return refuse(context, { ...importNotFileName({ key, value: target.value }), where: target.place });
    }
    const inherited = inherit(context, words);
    const name = templateNow({ ...context, inherited }, target.value.trim(), target.place);
    if (name === undefined) return [];
    const folder = dirname(context.file);
    const file = attempt(
      context,
      target.place,
      () =>
        collectionPlaybook(String(name), searchPathsIn(context), folder, target.place) ??
        locate(String(name), [folder], target.place),
    );
    if (file === undefined) return [];
    if (context.chain.includes(file)) {
      const chain = [...context.chain.slice(context.chain.indexOf(file)), file];
      return refuse(context, { ...playbookImportLoop({ chain }), where: target.place });
    }
    if (isTooDeep(context, target.place)) return [];
    return this.#playbook(file, target.place, context.chain, inherited);
  }
}

function looksLikeTask(node: Located): boolean {
  return !(node.entries ?? []).some(({ key }) =>
    ['tasks', 'steps', 'roles', 'gather_facts', 'pre_tasks'].includes(key),
  );
}

/** Whether an error or warning is new: several includes of one file find the same ones. */
function isNewProblem(): (problem: Problem) => boolean {
  const visited = new Set<string>();
  return ({ code, message, where }) => {
    const id = JSON.stringify([code, message, where]);
    return !visited.has(id) && visited.add(id) !== undefined;
  };
}
