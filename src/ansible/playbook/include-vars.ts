import { readdirSync } from 'node:fs';
import { extname, join } from 'node:path';
import type { Static } from '@sinclair/typebox';
import type { Dict } from '../../core/dict.ts';
import { usageError } from '../../core/errors.ts';
import { withFloats } from '../../core/whole-float.ts';
import { jsonText } from '../../core/whole-number.ts';
import { askControl } from '../../engine/fact.ts';
import { type AnyStep, defineStep, type HostView, unchanged } from '../../engine/step.ts';
import { isFile, isFolder } from '../inventory/control-machine.ts';
import { withDecryptedSecrets } from '../inventory/encrypted-file.ts';
import { firstVisits } from '../inventory/first-visits.ts';
import { placesOf } from '../inventory/search-path.ts';
import { compileRegex } from '../jinja/regex.ts';
import { argumentsOf, list, text, whole } from '../steps/arguments.ts';
import { StepPattern } from '../steps/step-pattern.ts';
import { includeVarsWithoutSource, variablesNotMapping, varsDirectoryMissing } from './error-codes.ts';
import { locate, PlaybookFiles } from './files.ts';
import type { ReadYamlOptions } from './located.ts';

const includeVarsArgs = argumentsOf([], {
  file: text('A YAML or JSON file of variables.'),
  dir: text('A folder of such files, read in the order of their names.'),
  name: text('Puts the variables into a mapping of this name.'),
  depth: whole('How many directory levels are read; 0 means no limit.', { minimum: 0 }),
  extensions: list('File name extensions to read. Default: yaml, yml, json.'),
  ignore_files: list('Regular expressions for the ends of file names to leave out.'),
});
type IncludeVarsArgs = Static<typeof includeVarsArgs>;

interface VariablesFile {
  readonly path: string;
  readonly variables: Dict;
}

/** Reads variables from files of the control node. Templates in them are rendered when they are used. */
export function includeVarsStep(options: ReadYamlOptions = {}): AnyStep {
  return defineStep({
    name: 'include_vars',
    module: {
      args: { searchedIn: 'vars' },
      result: { factsAre: 'included' },
      checkMode: { decidesWhatFollows: true },
    },
    setsFacts: true,
    summary: 'Reads variables from a file, for the tasks that follow.',
    args: includeVarsArgs,
    freeForm: 'file',
    examples: [
      '- include_vars: "{{ ansible_distribution }}.yml"',
      '- include_vars:\n    dir: vars\n    name: settings',
    ],
    readsOnly: true,
    look: (args, host: HostView) => ({
      values: askControl<readonly VariablesFile[]>({
        key: `vars:${jsonText([args, host.searchPath])}`,
        read: async () => {
          const files = new PlaybookFiles(options);
          return pathsOf(args, host.searchPath).map((path) => ({
            path,
            variables: variablesOfFile(path, files),
          }));
        },
      }),
    }),
    plan({ values }, args) {
      const variables: Dict = Object.assign({}, ...values.map((file) => file.variables));
      return unchanged('variables are read', {
        ansible_facts: args.name === undefined ? variables : { [args.name]: variables },
        ansible_included_var_files: values.map(({ path }) => path),
      });
    },
  }) as AnyStep;
}

/** @throws FleetError for a missing file */
function pathsOf(args: IncludeVarsArgs, folders: readonly string[]): readonly string[] {
  if (args.dir !== undefined) {
    const { dir } = args;
    const folder = placesOf(dir, folders).find(isFolder);
    if (folder === undefined) throw usageError(varsDirectoryMissing({ dir }));
    return filesUnder(folder, args, 1, firstVisits());
  }
  if (args.file === undefined) throw usageError(includeVarsWithoutSource());
  return [locate(args.file, folders, undefined)];
}

/** The variables of a file; an empty file has none. */
export function variablesOfFile(path: string, files: PlaybookFiles): Dict {
  const { located, encryption } = files.variables(path);
  if (located.value === null) return {};
  if (located.entries === undefined) {
    throw usageError({ ...variablesNotMapping({ path }), where: located.place });
  }
  return withFloats(withDecryptedSecrets(located.value, encryption)) as Dict;
}

const SOPS_CONFIGURATION = '.sops.yaml';

function filesUnder(
  folder: string,
  args: IncludeVarsArgs,
  level: number,
  isFirstVisit: (directory: string) => boolean,
): readonly string[] {
  if (!isFirstVisit(folder)) return [];
  const extensions = args.extensions ?? ['yaml', 'yml', 'json'];
  const ignored = (args.ignore_files ?? []).map((pattern) => new StepPattern(compileRegex(`${pattern}$`)));
  const names = readdirSync(folder)
    .filter((name) => name !== SOPS_CONFIGURATION)
    .sort();
  const here = names
    .filter(
      (name) => extensions.includes(extname(name).slice(1)) && !ignored.some((pattern) => pattern.test(name)),
    )
    .map((name) => join(folder, name))
    .filter(isFile);
  const deeper = args.depth === undefined || args.depth === 0 || level < args.depth;
  const below = deeper ? names.map((name) => join(folder, name)).filter(isFolder) : [];
  return [...here, ...below.flatMap((path) => filesUnder(path, args, level + 1, isFirstVisit))];
}
