import { declareError } from '../../core/declare-error.ts';
import { nodesUnhealthy } from '../preflight/error-codes.ts';
import { type EtcdUpgrade, suitableReleases } from '../rules/etcd-path.ts';

interface NeededPath {
  readonly from: string;
  readonly to: string;
  readonly minorsAhead: number;
  /** The intermediate versions, oldest first: a release if etcd needs a certain one, else any of the minor version. */
  readonly between: readonly {
    readonly minor: string;
    readonly release?: string;
    readonly etcd?: EtcdUpgrade;
  }[];
}

function etcdUpgradeReason({ needs, harm }: EtcdUpgrade): string {
  return `etcd must first run as ${needs}; otherwise ${harm}`;
}

function etcdUpgradesOn({ between }: NeededPath): readonly EtcdUpgrade[] {
  return between.flatMap(({ etcd }) => etcd ?? []);
}

function exampleStop(path: NeededPath): string {
  return etcdUpgradesOn(path)[0]?.through ?? `${path.between[0]?.minor}.2+k3s1`;
}

export const intermediateVersionsNeeded = declareError('UPGRADE_PATH', {
  explanation:
    'The versions do not form a valid upgrade path. A control plane never skips a minor version, and embedded etcd must go through certain releases.',
  message: (path: NeededPath) => {
    const { from, to, minorsAhead, between } = path;
    const releases = [...between.map(({ minor, release }) => release ?? minor), to].join(', ');
    const why = etcdUpgradesOn(path)
      .map((etcd) => ` (${suitableReleases(etcd)}: ${etcdUpgradeReason(etcd)})`)
      .join('');
    return minorsAhead > 1
      ? `the servers run ${from}, and ${to} is ${minorsAhead} minor versions ahead; a control plane is upgraded one minor version at a time: ${releases}${why}`
      : `the servers run ${from}, and the upgrade to ${to} needs an intermediate version${why}`;
  },
  fix: (path) =>
    `Let fleet do them one after the other with --upgrade-path auto, or specify the versions: --upgrade-path ${exampleStop(path)}.`,
  library: {
    fix: (path) =>
      `Let fleet do them one after the other with the option upgradePath: 'auto', or specify the versions: upgradePath: ['${exampleStop(path)}'].`,
  },
  example: { from: 'v1.34.1+k3s1', to: 'v1.36.4+k3s1', minorsAhead: 2, between: [{ minor: 'v1.35' }] },
});

export const unsuitableIntermediateVersion = intermediateVersionsNeeded.variant({
  message: ({ to, through, etcd }: { to: string; through: string; etcd: EtcdUpgrade }) =>
    `the upgrade to ${to} cannot go through ${through}: ${etcdUpgradeReason(etcd)}`,
  fix: ({ etcd }) => `Specify another version instead: ${suitableReleases(etcd)}.`,
  example: {
    to: 'v1.37.0+k3s1',
    through: 'v1.36.1+k3s1',
    etcd: {
      since: ['v1.37.0-rc1+k3s1'],
      needs: '3.6.11 or later',
      readySince: ['v1.36.2+k3s1'],
      through: 'v1.36.2+k3s1',
      isLast: false,
      harm: 'the older members might not work with etcd 3.7 during the upgrade',
    },
  },
});

export const runningVersionUnknown = nodesUnhealthy.variant({
  message: 'no server answers, so the running version is unknown',
  fix: 'Bring the cluster up first: fleet up.',
});
