import { sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { type Refuse, refuseWith } from '../../engine/step.ts';
import type { Installation } from '../facts/installation.ts';
import { beforeAnyStart, configPartsFolder } from '../facts/kept.ts';
import { kubeletCertificatePath, type NodeIdentity } from '../facts/node-identity.ts';
import { desiredUnit, installedUnit } from '../node-view/effective-unit.ts';
import {
  type ConfigFiles,
  desiredSettings,
  installedSettings,
  readsOtherConfig,
} from '../node-view/host-settings.ts';
import { nodeNameFrom } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { configOf } from '../rules/config-text.ts';
import { effectiveSetting, isSet, type SettingSources } from '../rules/effective-setting.ts';
import { configFolder, configPath, nodeNamePath } from '../rules/paths.ts';
import { nodeNameChanged } from './error-codes.ts';
import { renameAdvice } from './rename-advice.ts';

/** The facts that decide the name under which k3s registers at its next start. */
export interface NameFacts extends ConfigFiles {
  readonly name: NodeIdentity;
  readonly there: Installation;
}

/** The cause of the next start. Only `up` writes the settings of the inventory first. */
export type NextStart = 'up' | 'restart' | 'reboot';

/**
 * Keeps a host from registering as a second Node, which would leave its pods and local volumes on the first.
 * @returns the name to write with `pinNodeName`, a refusal if a setting asks for another name, or `undefined` if the name stays
 */
export function nameToPin(
  node: K3sNodeView,
  observed: NameFacts,
  start: NextStart,
): string | Refuse | undefined {
  const { name, there } = observed;
  const { registered } = name;
  if (registered === undefined) return undefined;
  const facts = withoutPin(observed);
  const installed = installedSettings(there, facts);
  const next = start === 'up' ? desiredSettings(node, facts, there) : installed;
  // A comment is no host name.
  const mayUseOnDisk = (start === 'reboot' || name.isOnDiskNewer === true) && /^\w/.test(name.onDisk);
  const otherName = (sources: SettingSources): string | undefined =>
    [name.inUse, ...(mayUseOnDisk ? [name.onDisk] : [])]
      .map((hostName) => nodeNameFrom(sources, hostName))
      .find((one) => one !== (hasNodeId(sources) ? registered.replace(/-[^-]+$/, '') : registered));
  const other = otherName(next);
  // k3s would append its ID to a pinned name again, or would not read the file.
  const canPin = !hasNodeId(installed) && !hasNodeId(next) && !readsOtherConfig(next);
  const isConfigured = effectiveSetting('node-name', next) !== undefined;
  if (other !== undefined && (isConfigured || !canPin)) {
    const setIn = isConfigured ? placeOfName(node, facts, next, start) : undefined;
    const files = filesWithName(node, name);
    return refuseWith(nodeNameChanged({ registered, other, setIn, hasNodeId: hasNodeId(next), files }));
  }
  // A rollback starts k3s with the installed settings.
  const isAtRisk =
    (other ?? otherName(installed) ?? name.pinned) !== undefined ||
    // A change of role may take away the file that has the name.
    (there.otherRole && otherName({ args: [], configs: [], env: new Map() }) !== undefined);
  return canPin && isAtRisk && name.pinned !== registered ? registered : undefined;
}

/** Whether only the host name decides the node name after `up`, and a pin would take its place. */
export function followsHostName(node: K3sNodeView, observed: Omit<NameFacts, 'name'>): boolean {
  const next = desiredSettings(node, withoutPin(observed), observed.there);
  return effectiveSetting('node-name', next) === undefined && !hasNodeId(next) && !readsOtherConfig(next);
}

function withoutPin<Facts extends ConfigFiles>(facts: Facts): Facts {
  return {
    ...facts,
    parts: facts.parts.filter((part) => `${configPartsFolder}/${part.name}` !== nodeNamePath),
  };
}

export function newNodeAdvice(node: K3sNodeView, name: NodeIdentity): string {
  return renameAdvice(filesWithName(node, name));
}

function filesWithName({ settings }: K3sNodeView, { pinned }: NodeIdentity): readonly string[] {
  return [
    kubeletCertificatePath(settings.k3sServerLocation),
    ...(pinned === undefined ? [] : [nodeNamePath]),
  ];
}

function hasNodeId(sources: SettingSources): boolean {
  return effectiveSetting('with-node-id', sources) === 'true';
}

/** Where the effective `node-name` is written. */
function placeOfName(
  node: K3sNodeView,
  { there, parts }: NameFacts,
  next: SettingSources,
  start: NextStart,
): string {
  const key = 'node-name';
  if (start === 'up' && k3sSetting(node, key) === effectiveSetting(key, next)) return 'the inventory';
  const unit = start === 'up' ? desiredUnit(node, there) : installedUnit(there);
  if (isSet(key, { args: next.args, configs: [] })) return unit.commandPath;
  const part = parts.findLast(({ text }) => key in configOf(text));
  if (part !== undefined) return `${configPartsFolder}/${part.name}`;
  return isSet(key, next) ? configPath : (unit.env.get('K3S_NODE_NAME')?.path ?? there.envPath);
}

/** A running k3s has this name already, so the file and its directory get no timestamp that would cause a restart. */
export function pinNodeName(name: string): Run {
  const text = `# Written by fleet: the name of this host's Node, whatever the host name is.\nnode-name: "${name}"`;
  return {
    kind: 'run',
    what: `write node-name: ${name} to ${nodeNamePath}`,
    danger: 'none',
    script: sh`set -e; directory=${configPartsFolder}; temporary=${`${configFolder}/.fleet-node-name~`}
[ -d "$directory" ] || { mkdir -p "$directory"; touch -t ${beforeAnyStart} "$directory"; }
umask 077; printf '%s\\n' ${text} > "$temporary"; touch -r "$directory" "$temporary"
sync "$temporary" 2> /dev/null || sync
mv -f "$temporary" ${nodeNamePath}; touch -r ${nodeNamePath} "$directory"`,
  };
}
