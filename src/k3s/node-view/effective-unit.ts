import { isDeepStrictEqual } from 'node:util';
import { oncePer } from '../../core/once-per.ts';
import type { Installation } from '../facts/installation.ts';
import { binaryPath } from '../rules/paths.ts';
import { type MergedUnit, mergedUnit } from '../systemd/merged-unit.ts';
import type { K3sNodeView } from './node-view.ts';
import { writtenSettings } from './written-settings.ts';

/** The service as it starts with the files on disk. */
export const installedUnit = oncePer((there: Installation): MergedUnit => {
  const { program = binaryPath, args } = there;
  const env = new Map([...there.env].map(([name, value]) => [name, value.reveal()]));
  return merged(there, args && [program, ...args], env);
});

/** The service as it starts after `fleet up`, which leaves the user's files in place. */
export function desiredUnit(node: K3sNodeView, there: Installation): MergedUnit {
  return desiredUnits(there)(node);
}

/** Several steps and checks of each node read it. */
const desiredUnits = oncePer((there: Installation) =>
  oncePer((node: K3sNodeView) => unitAfterUp(node, there)),
);

function unitAfterUp(node: K3sNodeView, there: Installation): MergedUnit {
  const command = [binaryPath, node.role, ...node.extraArgs];
  // Edits of the unit itself last until the install script runs again.
  const isRewritten =
    !there.uninstaller ||
    there.hasFormerUnit === true ||
    !isDeepStrictEqual([there.program, ...(there.args ?? [])], command);
  const unitFiles = (there.unitFiles ?? []).filter(({ path }) => !isRewritten || path !== there.unitPath);
  return merged({ ...there, unitFiles }, command, managedVariables(node, there));
}

/** The variables of the inventory, and the token and server address that the node has been given. */
export function managedVariables(node: K3sNodeView, { env }: Installation): ReadonlyMap<string, string> {
  const forJoining = [...env].filter(
    ([name]) => name === 'K3S_TOKEN' || (name === 'K3S_URL' && node.role === 'agent'),
  );
  return new Map([
    ...forJoining.map(([name, value]) => [name, value.reveal()] as const),
    ...writtenSettings(node).env,
  ]);
}

function merged(
  { unitPath: path = '', envPath, unitFiles = [] }: Installation,
  command: readonly string[] | undefined,
  env: ReadonlyMap<string, string>,
): MergedUnit {
  return mergedUnit({ path, command, envPath, env }, unitFiles);
}
