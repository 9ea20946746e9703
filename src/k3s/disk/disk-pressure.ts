import type { DeclaredProblem } from '../../core/declare-error.ts';
import { askOn, askStable, type Queries } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import { type HostView, type Plan, refuseWith } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import type { NodeSpace } from '../facts/space.ts';
import { replacesData } from '../inventory/operation-inputs.ts';
import {
  askConfigFiles,
  type ConfigFiles,
  desiredSettings,
  installedSettings,
} from '../node-view/host-settings.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { evictionThreshold } from '../rules/eviction.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import { type DiskPressure, diskPressure } from './error-codes.ts';
import { askSpace, type Needs } from './space.ts';

/** A file system on which the kubelet evicts pods, now or after a change. */
export function pressureAfter(
  host: string,
  space: NodeSpace | undefined,
  sources: SettingSources,
  ...parts: readonly Needs[]
): DiskPressure | undefined {
  if (space === undefined || !runsKubelet(sources)) return undefined;
  const { fileSystems, kubeletConfigs } = space;
  const hasContainerd =
    effectiveSetting('docker', sources) !== 'true' &&
    effectiveSetting('container-runtime-endpoint', sources) === undefined;
  const watched = [
    ['nodefs.available', fileSystems.kubelet],
    ['imagefs.available', hasContainerd ? fileSystems.containerd : undefined],
  ] as const;
  const needs = parts
    .flatMap((part) => part(space))
    .filter(({ bytes, isTemporary }) => bytes !== 0 && !isTemporary);
  const found = watched.flatMap(([signal, fileSystem]): readonly DiskPressure[] => {
    const threshold = fileSystem && evictionThreshold(signal, fileSystem.sizeBytes, sources, kubeletConfigs);
    if (fileSystem === undefined || threshold === undefined) return [];
    const sharing = needs.filter(({ use }) => fileSystems[use]?.device === fileSystem.device);
    const leftBytes = sharing.reduce((left, { bytes }) => left - bytes, fileSystem.availableBytes);
    const purposes = [...new Set(sharing.map(({ what }) => what))];
    return leftBytes < threshold.belowBytes ? [{ host, fileSystem, threshold, leftBytes, purposes }] : [];
  });
  return found.find(isEvictingAlready) ?? found[0];
}

function isEvictingAlready({ fileSystem, threshold }: DiskPressure): boolean {
  return fileSystem.availableBytes < threshold.belowBytes;
}

export interface ObservedDisk extends ConfigFiles {
  readonly space: NodeSpace;
  readonly there: Installation;
  readonly service: InUse;
}

export function askDisk(node: K3sNodeView): Queries<ObservedDisk> {
  return {
    space: askSpace(node),
    service: askStable(askService(node).fact),
    there: askStable(askInstallation(node).fact),
    ...askConfigFiles(askStable),
  };
}

/**
 * For a release or images, which can wait: refuses if they would start evictions on a running node. Otherwise pressure is a warning,
 * because no running pod is at stake, or the change brings the cluster back.
 */
export function withDiskPressure<Observed>(
  plan: Plan<Observed>,
  host: HostView,
  observed: ObservedDisk,
  ...parts: readonly Needs[]
): Plan<Observed> {
  if (plan.verdict === 'refuse') return plan;
  const sources = desiredSettings(k3sNode(host), observed, observed.there);
  const pressure = pressureAfter(host.name, observed.space, sources, ...parts);
  if (pressure === undefined) return plan;
  const problem: DeclaredProblem = diskPressure(pressure);
  if (observed.service.state === 'active' && !replacesData(host) && !isEvictingAlready(pressure))
    return refuseWith(problem);
  return { ...plan, impact: [...(plan.impact ?? []), impactCheck({}, () => ({ warnings: [problem] }))] };
}

/** For a snapshot or a restore, which only get a warning: a refusal could cost the data. */
export function diskPressureCheck(
  node: K3sNodeView,
  space: NodeSpace | undefined,
  ...parts: readonly Needs[]
): ImpactCheck {
  const queries = {
    there: askOn(node.host, askInstallation(node).fact),
    ...askConfigFiles((fact) => askOn(node.host, fact)),
  };
  return impactCheck(queries, ({ there, ...files }) => {
    const pressure = pressureAfter(node.host, space, installedSettings(there, files), ...parts);
    return pressure === undefined ? {} : { warnings: [diskPressure(pressure)] };
  });
}
