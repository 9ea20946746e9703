import { listed } from '../../core/words.ts';
import {
  binaryPath,
  fetchedSettingsPath,
  formerAgentUnit,
  registriesPath,
  startupFilesFolder,
} from './paths.ts';

/** In the order in which messages name them. */
const startupInputs = [
  'version',
  'binary',
  'arguments',
  'configuration',
  'environment',
  'registries',
  'startup files',
  'token',
  'service definition',
  'settings from the servers',
] as const;

/** Something that k3s reads only when it starts, by its name in messages. */
export type StartupInput = (typeof startupInputs)[number];

/** The input that a file of k3s holds. */
export function inputIn(path: string): StartupInput {
  if (path === binaryPath) return 'version';
  if (path === registriesPath) return 'registries';
  if (path.startsWith(`${startupFilesFolder}/`)) return 'startup files';
  if (path === formerAgentUnit) return 'service definition';
  if (path === fetchedSettingsPath) return 'settings from the servers';
  if (path.endsWith('.env')) return 'environment';
  if (path.endsWith('.service') || path.startsWith('/etc/init.d/')) return 'arguments';
  return 'configuration';
}

/** `arguments and environment` */
export function inputNames(inputs: readonly StartupInput[]): string {
  return listed(startupInputs.filter((input) => inputs.includes(input)));
}

/** `its arguments change`, `its version changes` */
export function inputsChange(inputs: readonly StartupInput[]): string {
  const isPlural = new Set(inputs).size > 1 || inputs[0]?.endsWith('s');
  return `its ${inputNames(inputs)} ${isPlural ? 'change' : 'changes'}`;
}
