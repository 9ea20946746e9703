import { isAbsolute, join, normalize } from 'node:path';
import { expandHome, expandVariables, portablePath } from '../../core/local-system.ts';
import { type FilterArguments, onValue } from './arguments.ts';
import type { ControlMachine, PathState } from './control-machine.ts';
import { TemplateError } from './error.ts';
import type { Evaluator, Filter, Test } from './evaluator.ts';
import { toText } from './python-text.ts';

function machineOf(evaluator: Evaluator): ControlMachine {
  const { control } = evaluator.context;
  if (control === undefined) {
    throw new TemplateError('failed', 'files of the control machine cannot be checked here');
  }
  return control;
}

function absolute(path: string, machine: ControlMachine): string {
  return portablePath(isAbsolute(path) ? normalize(path) : join(machine.cwd, path));
}

function pathTest(holds: (state: PathState) => boolean): Test {
  return onValue((value, _args, evaluator) => holds(stateAt(value, evaluator)));
}

function stateAt(path: unknown, evaluator: Evaluator): PathState {
  const machine = machineOf(evaluator);
  return machine.stateOf(absolute(toText(path), machine));
}

function pathFilter(
  apply: (path: string, machine: ControlMachine, args: FilterArguments) => unknown,
): Filter {
  return onValue((value, args, evaluator) => apply(toText(value), machineOf(evaluator), args));
}

/** Ansible's file tests, which check the control node. A key lists all names of a test. */
export const PATH_TESTS: Readonly<Record<string, Test>> = {
  'file is_file': pathTest(({ kind }) => kind === 'file'),
  'directory is_dir': pathTest(({ kind }) => kind === 'folder'),
  exists: pathTest(({ kind }) => kind !== 'missing'),
  'link is_link': pathTest(({ isLink }) => isLink),
  link_exists: pathTest(({ kind, isLink }) => kind !== 'missing' || isLink),
  'mount is_mount': pathTest(({ isMount }) => isMount),
  'same_file is_same_file': onValue((value, args, evaluator) => {
    const [one, other] = [value, args.get(0, 'file')].map((path) => stateAt(path, evaluator).identity);
    if (one !== undefined && other !== undefined) return one === other;
    throw new TemplateError('failed', 'same_file needs two files that exist');
  }),
};

/** Filters that read the control machine. */
export const PATH_FILTERS: Readonly<Record<string, Filter>> = {
  expanduser: pathFilter((path, { home }) =>
    path.replace(/^~[^/]*/, (prefix) => (prefix === '~' ? home : portablePath(expandHome(prefix)))),
  ),
  expandvars: pathFilter((path, { environment }) => expandVariables(path, environment)),
  realpath: pathFilter((path, machine) => machine.realPath(absolute(path, machine))),
  fileglob: pathFilter((pattern, machine) =>
    machine.matching(absolute(pattern, machine)).filter((path) => machine.stateOf(path).kind === 'file'),
  ),
};
