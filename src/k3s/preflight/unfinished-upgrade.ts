import type { Fact } from '../../engine/fact.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { type Kept, kept } from '../facts/kept.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { K3sVersion } from '../rules/version.ts';

/** The facts that show how far the upgrade of a host has come. An unreachable host has none. */
export interface UpgradeProgress {
  readonly binary?: InstalledBinary;
  readonly kept?: Kept;
  readonly service?: InUse;
}

export function progressFacts({ role, settings }: K3sNodeView): {
  readonly binary: Fact<InstalledBinary>;
  readonly kept: Fact<Kept | undefined>;
  readonly service: Fact<InUse>;
} {
  return {
    binary: installedBinary,
    kept: kept(role, settings.systemdDir),
    service: inUse(role, settings.systemdDir),
  };
}

/**
 * Whether an upgrade to this version has changed the host, and has not seen it Ready since: `k3s_keep` saves the old files before
 * the change, and the new ones only when the node is Ready.
 */
export function isUnfinished(
  { binary, kept: saved, service }: UpgradeProgress,
  version: K3sVersion | undefined,
): boolean {
  if (saved === undefined || version === undefined || binary?.version?.text !== version.text) return false;
  if (saved.version !== version.text) return true;
  // An upgrade also restarts a node of which only the configuration changes.
  return saved.differs.length > 0 && (service?.state === 'activating' || service?.state === 'deactivating');
}
