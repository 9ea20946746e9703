import { posix } from 'node:path';
import { sh } from '../../core/shell.ts';
import type { Origin } from '../../engine/action.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { askDisk, type ObservedDisk, withDiskPressure } from '../disk/disk-pressure.ts';
import { upgradeSnapshotNeeds } from '../disk/snapshot-space.ts';
import { binaryNeeds, releaseNeeds, whyNoSpace } from '../disk/space.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { binaryQueries, binaryTransfer, isRelease, isStaged, type ObservedBinary } from '../node/binary.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { stagedFolder } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { beginToUnpack } from './unpack.ts';

/**
 * The transfer is slow and may fail. It is finished on all nodes before the first one changes, so that no node waits
 * for it while its service is stopped.
 */
export const k3sStageStep = nodeStep<ObservedBinary & ObservedDisk>({
  name: 'k3s_stage',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'wave', errorsFrom: 'version' } },
  onlyFiles: true,
  summary:
    'The binary of the version in k3s_version is on the host and verified: installed, or next to the installed one, so that k3s_binary only has to rename it.',
  does: 'stage the k3s binary',
  look: (node) => ({ ...binaryQueries(node), ...askDisk(node) }),
  plan(observed, node, host): Plan<ObservedBinary> {
    const { installed, wanted } = observed;
    const isFirst = installed.version === undefined && installed.broken === undefined;
    if (isRelease(installed, wanted))
      return observed.staged.size === 0 ? unchanged(`${wanted.text} is installed`) : removeStaged(wanted);
    const transfer = binaryTransfer(host, observed);
    if ('verdict' in transfer) return transfer;
    const path = transfer.stagedFile;
    const isThere = isStaged(path, observed);
    const needs = [
      ...(isThere ? [] : [binaryNeeds(transfer.sizeBytes)]),
      // A first release may be half unpacked by now.
      ...(isFirst && isThere ? [] : releaseNeeds(host, wanted)),
    ];
    const refusal = whyNoSpace(host.name, observed.space, ...needs);
    if (refusal !== undefined) return refusal;
    const checked = (plan: Plan<ObservedBinary>): Plan<ObservedBinary> =>
      withDiskPressure(plan, host, observed, ...needs, upgradeSnapshotNeeds(node));
    if (isThere) {
      const staged = unchanged(`${wanted.text} is staged`);
      const plan = checked(staged);
      // The transfer has given the warning.
      return plan.verdict === 'refuse' ? plan : staged;
    }
    const staging = change<ObservedBinary>(
      `${wanted.text} is not on the host yet`,
      [
        {
          kind: 'run',
          what: `make ${stagedFolder}, and remove other binaries there`,
          danger: 'none',
          script: sh`mkdir -p -m 0755 ${stagedFolder} && find ${stagedFolder} -type f ! -name ${`.fleet-${posix.basename(path)}-*`} -exec rm -f {} +`,
        },
        transfer.to(path, (origin) => originPhrase(origin, wanted)),
        ...(isFirst ? [beginToUnpack(path, node.settings.k3sServerLocation)] : []),
      ],
      {
        does: [transferPhrase(node.settings, wanted)],
        after: { staged: new Map([[posix.basename(path), wanted]]) },
      },
    );
    return checked(staging);
  },
});

/** The way that a plan names. The control node may have the binary in its cache. */
function transferPhrase({ airgapDir, binarySource }: NodeSettings, version: K3sVersion): string {
  if (airgapDir !== undefined) return `copy k3s ${version.text} from airgap_dir`;
  return originPhrase({ from: binarySource === 'node' ? 'url' : 'control' }, version);
}

function originPhrase(origin: Origin, { text }: K3sVersion): string {
  if (origin.from === 'url') return `download k3s ${text}`;
  return `copy k3s ${text} from ${origin.from === 'host' ? origin.host : 'the control node'}`;
}

/** After a cancelled upgrade, the nodes that were not upgraded still have its staged binary. */
function removeStaged(desired: K3sVersion): Plan<ObservedBinary> {
  return change(
    `${desired.text} is installed, and another version is still staged`,
    [{ kind: 'run', what: `remove ${stagedFolder}`, danger: 'none', script: sh`rm -rf ${stagedFolder}` }],
    { does: ['remove an unused k3s binary'], after: { staged: new Map() } },
  );
}
