import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { type KernelModuleState, kernelModule } from '../../ansible/facts/kernel-module.ts';
import { type PackageManager, type PackageState, packages } from '../../ansible/facts/package.ts';
import { type ServiceState, service } from '../../ansible/facts/service.ts';
import { planPackages, unknownManager } from '../../ansible/steps/package-change.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import { clusterCharts } from '../node-view/cluster-charts.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { enableAndStart } from './time-sync.ts';

interface Observed {
  readonly packages: PackageState;
  readonly iscsi: KernelModuleState;
  readonly iscsid: ServiceState;
  readonly multipath: ServiceState;
  readonly rule: Content;
  readonly bootScript: Content;
}

/** iSCSI for all volumes, NFS for those that several pods write, cryptsetup for encrypted ones. */
const needed: Readonly<Record<PackageManager, readonly string[]>> = {
  apt: ['open-iscsi', 'nfs-common', 'cryptsetup'],
  dnf: ['iscsi-initiator-utils', 'nfs-utils', 'cryptsetup'],
  yum: ['iscsi-initiator-utils', 'nfs-utils', 'cryptsetup'],
  zypper: ['open-iscsi', 'nfs-client', 'cryptsetup'],
  pacman: ['open-iscsi', 'nfs-utils', 'cryptsetup'],
  // Longhorn also runs these programs on the host, which other systems always have.
  apk: ['open-iscsi', 'nfs-utils', 'cryptsetup', 'bash', 'curl', 'findmnt', 'blkid', 'lsblk'],
};

const rulePath = '/etc/multipath/conf.d/fleet-longhorn.conf';

/** Longhorn volumes report this vendor and product, like all tgt targets. */
const rule = `# Written by fleet: multipathd would take the disks of Longhorn's volumes, which could not be mounted then.
blacklist {
    device {
        vendor "IET"
        product "VIRTUAL-DISK"
    }
}
`;

const bootScriptPath = '/etc/local.d/fleet-longhorn.start';

/** For Alpine: systemd shares all mounts by itself, OpenRC does not. */
const bootScript = `#!/bin/sh
# Written by fleet: the pods of Longhorn start only if they can share mounts with the host.
mount --make-rshared /
`;

/** @see https://longhorn.io/docs/latest/deploy/install/#installation-requirements */
export const k3sLonghornStep = nodeStep<Partial<Observed>>({
  name: 'k3s_longhorn',
  nodeEffect: 'live',
  summary:
    "If the charts of the cluster contain longhorn, the host can mount its volumes: iSCSI, NFS and cryptsetup are installed, iscsid runs, and multipathd leaves Longhorn's disks alone. Alpine also gets bash, curl, findmnt, blkid, lsblk and a shared root mount.",
  does: 'set up the prerequisites of Longhorn',
  look: (node): Queries<Partial<Observed>> =>
    hasChart(clusterCharts(node), 'longhorn')
      ? {
          packages: ask(packages([...new Set(Object.values(needed).flat())], undefined, false)),
          iscsi: ask(kernelModule('iscsi_tcp')),
          iscsid: ask(service('iscsid')),
          multipath: ask(service('multipathd')),
          rule: ask(contentOf(rulePath)),
          bootScript: ask(contentOf(bootScriptPath)),
        }
      : {},
  plan(found, node): Plan<Partial<Observed>> {
    if (!hasChart(clusterCharts(node), 'longhorn')) return unchanged('the cluster has no Longhorn');
    const observed = found as Observed;
    const { manager } = observed.packages;
    if (observed.iscsi === 'missing') return withoutIscsi;
    if (manager === undefined) return unknownManager;
    const installed = planPackages(observed, { names: needed[manager], state: 'present' });
    if (installed.verdict === 'refuse') return installed;
    const installs = installed.verdict === 'change';
    const starts = installs || observed.iscsid.active !== 'active';
    const usesMultipath = observed.multipath.active === 'active';
    const rules = usesMultipath && observed.rule.text !== rule;
    const shares = manager === 'apk' && observed.bootScript.text !== bootScript;
    const [first, ...rest]: readonly Action[] = [
      ...(installs ? installed.actions : []),
      ...(starts ? [enableAndStart('iscsid')] : []),
      ...(rules
        ? [makeFolder('/etc/multipath/conf.d', false), rootFile(rulePath, rule, '0644'), reload]
        : []),
      // The file comes last, because it marks the other actions as done.
      ...(shares
        ? [shareMounts, makeFolder('/etc/local.d', false), rootFile(bootScriptPath, bootScript, '0755')]
        : []),
    ];
    if (first === undefined) return unchanged('the host can mount Longhorn volumes');
    const reasons = [
      ...(installs ? [installed.because] : starts ? ['iscsid is not running'] : []),
      ...(rules ? ["multipathd would take Longhorn's disks"] : []),
      ...(shares ? ['/ is not a shared mount after a boot'] : []),
    ];
    return change(`Longhorn needs it: ${reasons.join('; ')}`, [first, ...rest], {
      diff: [
        ...(installs ? [installed.diff ?? []].flat() : []),
        ...(rules ? [{ subject: rulePath, before: observed.rule.text, after: rule }] : []),
        ...(shares ? [{ subject: bootScriptPath, before: observed.bootScript.text, after: bootScript }] : []),
      ],
    });
  },
});

export const withoutIscsi = refuse(
  'the kernel has no iscsi_tcp, which Longhorn needs to mount volumes',
  'Install the extra modules package for this kernel (on Ubuntu linux-modules-extra-$(uname -r)) or replace the cloud kernel with the generic one, and reboot. Or remove longhorn from charts.',
);

const shareMounts: Action = {
  kind: 'run',
  what: 'make / a shared mount, and run /etc/local.d at boot',
  script: sh`mount --make-rshared / && rc-update add local default >/dev/null`,
};

const reload: Action = {
  kind: 'run',
  what: 'let multipathd read its configuration',
  script: sh`multipathd reconfigure >/dev/null`,
};
