import type { Place } from '../../core/errors.ts';
import { meant } from '../../core/nearest.ts';
import { joinedDicts } from '../../core/whole-float.ts';
import type { AnyStep } from '../../engine/step.ts';
import { isBalanced, parseFreeForm } from '../jinja/free-form.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { readFreeForm } from '../steps/read-arguments.ts';
import { type Context, report } from './context.ts';
import { loopForms, taskKeywords } from './keywords.ts';
import { entryOf, type Located, type LocatedEntry } from './located.ts';
import { shown } from './shown.ts';
import { findStep, shortStepName } from './step-library.ts';

/** Common modules of Ansible that fleet does not have, with what to use instead. */
const missingModules: Readonly<Record<string, string>> = {
  add_host: 'Add the host to the inventory, which cannot change during a run.',
  group_by: 'Use `when` with a fact, or a group in the inventory.',
  async_status: 'fleet always waits for a step; use `timeout`.',
  pip: "Use 'command: pip install …' with `creates`.",
  git: "Use 'command: git …' with `creates`, or get_url of an archive.",
  helm: "Use 'command: helm …' on a server, or a HelmChart manifest in extra_manifests.",
  docker_container: "Use 'command: docker …'.",
  synchronize: "Use 'copy' with a folder, or 'unarchive'.",
  expect: "Use 'shell' with the program's own flags for unattended use.",
  apt_key: "Put the key into /etc/apt/keyrings with 'get_url' or 'copy', and name it by signed-by.",
  apt_repository: "Write /etc/apt/sources.list.d/NAME.list with 'copy', then apt: update_cache=true.",
  yum_repository: "Write /etc/yum.repos.d/NAME.repo with 'copy'.",
  debconf: "Use 'shell' with debconf-set-selections.",
  ini_file: "Use 'lineinfile' with insertafter, or 'template'.",
  iptables: "Use 'nftables', 'ufw' or 'firewalld'.",
  pam_limits: "Write /etc/security/limits.d/NAME.conf with 'copy'.",
  package_facts: 'Use a command with register: dpkg-query or rpm.',
  service_facts: 'Use a command with register: systemctl is-active.',
  getent: "Use 'command: getent …' with register.",
  tempfile: "Use 'command: mktemp' with register.",
  known_hosts: "Use 'lineinfile' on the known_hosts file.",
  alternatives: "Use 'command: update-alternatives --set …' or 'link'.",
  archive: "Use 'command: tar …' with `creates`.",
  assemble: "Use 'template' with the parts included.",
  locale_gen: "Use 'lineinfile' on /etc/locale.gen and 'command: locale-gen'.",
};

/** Keywords that are written like a step and that the compiler itself handles. */
export const directiveDescriptions = {
  include: 'The same as include_tasks.',
  import: 'The same as import_tasks.',
  include_tasks: 'Tasks of another file, read when the run comes to it.',
  import_tasks: 'Tasks of another file, as if they were written here.',
  include_role: 'A role, read when the run comes to it.',
  import_role: 'A role, as if its tasks were written here.',
  meta: 'Controls the run itself: flush_handlers, end_play, end_host …',
} as const;
export type Directive = keyof typeof directiveDescriptions;
export const directives = Object.keys(directiveDescriptions) as readonly Directive[];

/** The step of a task, in whatever form it is written, with its arguments by name. */
export interface FoundStep {
  /** The name as written, without the collection. */
  readonly name: string;
  /** With its collection, if the playbook names one. */
  readonly action?: string;
  /** The text of the template files that it renders. */
  readonly templateSources?: readonly string[];
  readonly directive?: Directive;
  readonly step?: AnyStep;
  readonly args: unknown;
  readonly where: Place;
  /** The position of an argument, or of the step if none is given. */
  readonly placeOf: (argument: string | undefined) => Place | undefined;
  /** An argument as it is written. */
  readonly nodeOf?: (argument: string) => Located | undefined;
  /** Whether it is written as `local_action`. */
  readonly local: boolean;
}

/** Finds the one step of a task. Returns `undefined` after reporting an error. */
export function stepOf(context: Context, node: Located): FoundStep | undefined {
  const { steps } = context.compilation;
  const found: { entry: LocatedEntry; name: string }[] = [];
  const unknown: LocatedEntry[] = [];
  for (const entry of node.entries ?? []) {
    if (entry.key === 'action' || entry.key === 'local_action') found.push({ entry, name: entry.key });
    else if (Object.hasOwn(taskKeywords, entry.key) || isLoopForm(entry.key)) continue;
    else if (directiveNamed(entry.key) !== undefined || findStep(steps, entry.key) !== undefined) {
      found.push({ entry, name: entry.key });
    } else unknown.push(entry);
  }

  const [first, second] = found;
  let isMisplaced = false;
  for (const entry of unknown) {
    const known = first === undefined ? stepNames(context) : [];
    const step = first === undefined ? undefined : findStep(steps, first.name);
    isMisplaced = reportUnknown(context, entry, known, first, step) || isMisplaced;
  }
  // Misindented arguments were reported already; do not also report them as missing.
  if (isMisplaced) return undefined;
  if (first === undefined) {
    if (unknown.length === 0) {
      report(context, {
        code: 'PLAYBOOK_NO_STEP',
        message: 'this task names no step',
        fix: "Add one, e.g. 'command: uptime'; 'fleet doc' lists all.",
        where: node.place,
      });
    }
    return undefined;
  }
  if (second !== undefined) {
    return report(context, {
      code: 'PLAYBOOK_TWO_STEPS',
      message: `one task cannot be both '${first.entry.key}' and '${second.entry.key}'`,
      fix: "Write two tasks, each with its own '-'.",
      where: second.entry.keyPlace,
    });
  }
  if (first.name === 'action' || first.name === 'local_action') return fromAction(context, node, first.entry);
  return resolved(context, node, first.name, first.entry, first.entry.node, false);
}

/** Whether a key is one of the `with_…` loops. */
export function isLoopForm(key: string): boolean {
  return key.startsWith('with_') || Object.hasOwn(loopForms, key);
}

function directiveNamed(name: string): Directive | undefined {
  const short = name.replace(/^ansible\.(?:builtin|legacy)\./, '');
  return directives.find((directive) => directive === short);
}

/** Whether the compiler handles a name. A library step with that name takes precedence. */
function isDirective(context: Context, name: string): boolean {
  return (
    directiveNamed(name) !== undefined &&
    context.compilation.steps.stepNamed(shortStepName(name)) === undefined
  );
}

function stepNames(context: Context): readonly string[] {
  const steps = context.compilation.steps.allSteps;
  return [...steps.flatMap((step) => [step.name, ...(step.aliases ?? [])]), ...directives];
}

function reportUnknown(
  context: Context,
  entry: LocatedEntry,
  steps: readonly string[],
  found: { readonly entry: LocatedEntry } | undefined,
  step: AnyStep | undefined,
): boolean {
  const { key, keyPlace } = entry;
  if (found === undefined) {
    const short = shortStepName(key);
    const instead = Object.hasOwn(missingModules, short) ? missingModules[short] : undefined;
    report(context, {
      code: 'PLAYBOOK_STEP_UNKNOWN',
      message: `no step is called '${key}'`,
      fix: instead ?? meant(short, [...steps, ...Object.keys(taskKeywords)], "'fleet doc' lists all steps."),
      where: keyPlace,
    });
    return false;
  }
  const properties = (step?.args as { properties?: object } | undefined)?.properties ?? {};
  const misplaced = found.entry.node.value === null && Object.hasOwn(properties, key);
  report(context, {
    code: 'PLAYBOOK_KEY_UNKNOWN',
    message: misplaced
      ? `'${key}' is an argument of '${found.entry.key}', but is not indented below it`
      : `a task has no key '${key}'`,
    fix: misplaced
      ? `Indent it below '${found.entry.key}:'.`
      : meant(
          key,
          Object.keys(taskKeywords),
          `If it is an argument of '${found.entry.key}', indent it below.`,
        ),
    where: keyPlace,
  });
  return misplaced;
}

/** `action: copy src=a dest=b`, or `action: {module: copy, src: a, dest: b}`. */
function fromAction(context: Context, node: Located, entry: LocatedEntry): FoundStep | undefined {
  const local = entry.key === 'local_action';
  const { value } = entry.node;
  const isMapping = entry.node.entries !== undefined;
  const { module, ...others } = (isMapping ? value : {}) as Readonly<Record<string, unknown>>;
  // `local_action: {module: command uptime}` is an old form that Ansible still accepts.
  const written = String((typeof value === 'string' ? value : module) ?? '');
  const [, name = '', text = ''] = /^\s*(\S+)\s*([\s\S]*)$/.exec(written) ?? [];
  const withText = text === '' ? others : { ...others, _raw_params: text };
  const rest = typeof value === 'string' ? text : withText;
  if (
    name === '' ||
    (directiveNamed(name) === undefined && findStep(context.compilation.steps, name) === undefined)
  ) {
    const templated = hasTemplate(name);
    return report(context, {
      code: name === '' ? 'PLAYBOOK_NO_STEP' : 'PLAYBOOK_STEP_UNKNOWN',
      message: templated
        ? 'the name of a step cannot be a template'
        : name === ''
          ? `'${entry.key}' names no step`
          : `no step is called '${name}'`,
      fix: templated
        ? "Write one task per step, each with its 'when'."
        : meant(name, stepNames(context), "Write 'module: NAME' or 'NAME key=value'."),
      where: entry.node.place,
    });
  }
  const argument: Located = { value: rest, place: entry.node.place, entries: entry.node.entries };
  return resolved(context, node, name, entry, argument, local);
}

function resolved(
  context: Context,
  node: Located,
  name: string,
  entry: LocatedEntry,
  argument: Located,
  local: boolean,
): FoundStep | undefined {
  const directive = isDirective(context, name) ? directiveNamed(name) : undefined;
  const step = directive === undefined ? findStep(context.compilation.steps, name) : undefined;
  const extra = entryOf(node, 'args')?.node;
  const own = argumentsOf(context, step, directive, name, argument);
  if (own === undefined) return undefined;
  const args = merged(context, own, extra, step, entry);
  if (args === undefined) return undefined;
  const written = (key: string): LocatedEntry | undefined =>
    entryOf(argument, key) ?? (extra === undefined ? undefined : entryOf(extra, key));
  return {
    name: shortStepName(name),
    action: name,
    directive,
    step,
    args,
    where: entry.keyPlace,
    placeOf: (key) => (key === undefined ? entry.keyPlace : (written(key)?.keyPlace ?? entry.node.place)),
    nodeOf: (key) => written(key)?.node,
    local,
  };
}

/** The arguments by name, in whatever form they are written. */
function argumentsOf(
  context: Context,
  step: AnyStep | undefined,
  directive: Directive | undefined,
  name: string,
  { value, place: where }: Located,
): unknown {
  if (value === null || value === '') return {};
  const freeForm = step?.freeForm ?? (directive === undefined ? undefined : '_raw_params');
  if (typeof value === 'string') {
    const isTemplated = hasTemplate(value);
    if (freeForm === undefined && isTemplated && /^\s*\{\{[\s\S]*\}\}\s*$/.test(value)) return value;
    if (freeForm === undefined && !isTemplated && !isBalanced(value)) {
      return report(context, {
        code: 'PLAYBOOK_ARGS',
        message: `a quote is not closed in the arguments of '${name}'`,
        fix: 'Close it, or write the arguments below the step, one per line.',
        where,
      });
    }
    if (step === undefined) {
      const { pairs, rest } = parseFreeForm(value);
      return { _raw_params: rest, ...pairs };
    }
    const { pairs, rest } = readFreeForm(step, value);
    if (rest === '') return pairs;
    return report(context, {
      code: 'PLAYBOOK_ARGS',
      message: `'${name}' takes arguments by name; '${rest.split(/\s/, 1)[0] ?? rest}' has no name`,
      fix: `Write '${name}: key=value …', or one argument per line below it.`,
      where,
    });
  }
  if (typeof value === 'object' && !Array.isArray(value)) {
    const { _raw_params: raw, ...rest } = value as Record<string, unknown>;
    return raw === undefined || freeForm === undefined ? value : { [freeForm]: raw, ...rest };
  }
  if (freeForm !== undefined) return { [freeForm]: value };
  return report(context, {
    code: 'PLAYBOOK_ARGS',
    message: `'${name}' takes arguments by name, not ${shown(value)}`,
    fix: 'Write them below it, one per line.',
    where,
  });
}

/** Merges the step's arguments: inline ones override `args:`, which override `module_defaults`. */
function merged(
  context: Context,
  own: unknown,
  extra: Located | undefined,
  step: AnyStep | undefined,
  entry: LocatedEntry,
): unknown {
  const defaults = context.inherited.moduleDefaults;
  const byDefault =
    step !== undefined && Object.hasOwn(defaults, step.name) ? defaults[step.name] : undefined;
  if (typeof own === 'string' || typeof extra?.value === 'string') {
    const empty = typeof own === 'object' && own !== null && Object.keys(own).length === 0;
    if (typeof own === 'string' && extra === undefined) return own;
    if (empty && extra !== undefined) return extra.value;
    return report(context, {
      code: 'PLAYBOOK_ARGS',
      message: 'arguments given as a single template cannot be merged with other arguments',
      fix: 'Write all arguments by name, each with its own template.',
      where: entry.keyPlace,
    });
  }
  return joinedDicts(byDefault, extra?.value as object | undefined, own as object);
}
