import { FleetError } from '../../core/errors.ts';
import { viewOf } from '../../engine/step.ts';
import { k3sNodes } from '../../k3s/facts/nodes.ts';
import { releaseAt, wantedRelease } from '../../k3s/facts/release.ts';
import { serverData } from '../../k3s/facts/server-data.ts';
import { firstNodeOf } from '../../k3s/inventory/cluster.ts';
import { settingsOf } from '../../k3s/inventory/settings.ts';
import { type OpenedFleet, openFleet } from '../../k3s/load/load-cluster.ts';
import { k3sNode } from '../../k3s/node/node.ts';
import { clusterRun, siteVars } from '../../k3s/operation/cluster-run.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { askHosts, asRoot } from '../../k3s/operation/query-hosts.ts';
import { driveApply, driveAsking, drivePlan } from '../../k3s/operation/run.ts';
import { type UpgradePath, upgradePath } from '../../k3s/rules/upgrade-path.ts';
import {
  compareVersions,
  isChannel,
  type K3sVersion,
  mustParseVersion,
  parseVersion,
  whyNotUpgrade,
} from '../../k3s/rules/version.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';

/** Upgrades the whole cluster, one minor version at a time. */
export const upgrade: RunCommand = async (invocation) => {
  const to = invocation.flags.text('to');
  const opened = await openFleet(to === undefined ? invocation : withRelease(invocation, to), {
    needsCluster: true,
  });
  const hops = await hopsOf(invocation, opened);
  if (hops.length > 1) {
    invocation.console.note(`${hops.length} upgrades, one after the other: ${hops.join(', then ')}.`);
  }
  const code = await hopByHop(invocation, hops);
  if (code === exit.ok && to !== undefined && !invocation.settings.check) {
    invocation.console.note(`Now set k3s_version: ${to} in the inventory, which the next fleet up follows.`);
  }
  return code;
};

/** Each release is a run of its own. The question before the first covers all of them. */
async function hopByHop(invocation: Invocation, hops: readonly string[]): Promise<ExitCode> {
  for (const [index, release] of hops.entries()) {
    const hop = withRelease(index === 0 ? invocation : approvedBefore(invocation), release);
    const later = hops.slice(index + 1);
    const wanted = await clusterRun(hop, {
      command: 'upgrade',
      playbook: 'upgrade',
      // What the last release needs is checked before the first one is installed.
      vars: { ...siteVars(invocation.flags), upgrade_target: hops.at(-1) },
      laterVersions: index === 0 ? later : [],
    });
    if (invocation.settings.check) {
      const code = await drivePlan(hop, wanted);
      if (later.length > 0)
        invocation.console.note(`These releases follow, each with a plan of its own: ${later.join(', ')}.`);
      return code;
    }
    if (hops.length > 1) invocation.console.note(`Upgrade ${index + 1} of ${hops.length}: ${release}`);
    const code = await (index === 0
      ? driveAsking(hop, wanted, hops.length > 1 ? `Do it, and the ${hops.length - 1} after it?` : 'Do it?')
      : driveApply(hop, wanted));
    if (code !== exit.ok) return code;
  }
  return exit.ok;
}

/** The later upgrades have no plans yet when the question is asked: the first plan names them as a whole. */
function approvedBefore({ settings, within, ...invocation }: Invocation): Invocation {
  return {
    ...invocation,
    settings: { ...settings, yes: true },
    ...(within && { within: { ...within, approval: undefined } }),
  };
}

/** The same command with `k3s_version` as an extra variable. */
function withRelease(invocation: Invocation, release: string): Invocation {
  const { settings } = invocation;
  return {
    ...invocation,
    settings: { ...settings, extraVars: [...settings.extraVars, JSON.stringify({ k3s_version: release })] },
  };
}

/** The releases to install one after the other. @throws FleetError UPGRADE_PATH if releases would be skipped without --upgrade-path */
async function hopsOf(invocation: Invocation, opened: OpenedFleet): Promise<readonly string[]> {
  const cluster = opened.cluster();
  const { k3sVersion, channelsUrl, airgapDir } = settingsOf(firstNodeOf(cluster));
  // Agents may skip minor versions.
  if (cluster.servers.length === 0) return [k3sVersion];
  const to = await wantedRelease(k3sVersion, channelsUrl, airgapDir).read();
  const { running, hasEtcd } = await serversRun(invocation, opened);
  // The run resolves the channel again, for each node, and never goes back.
  if (isChannel(k3sVersion) && running.some((from) => compareVersions(from, to) >= 0)) return [k3sVersion];
  const backwards = running.map((from) => whyNotUpgrade(from, to)).find((why) => why?.isBackwards);
  const path = upgradePath(running, to, hasEtcd);
  if (backwards !== undefined)
    throw new FleetError({ code: 'UPGRADE_PATH', message: backwards.because, fix: backwards.fix });
  if (path.between.length === 0) return [to.text];
  const way = invocation.flags.text('upgradePath');
  if (way === undefined) throw stopsMissing(path);
  const named = way === 'auto' ? [] : way.split(',').map((text) => text.trim());
  const stops = path.between.map(async (stop) => {
    const name = named.find((text) => text === stop.minor || text.startsWith(`${stop.minor}.`));
    if (name === undefined || name === stop.minor) return releaseAt(stop, channelsUrl, airgapDir);
    const release = mustParseVersion(name);
    if (stop.accepts(release)) return release;
    throw new FleetError({
      code: 'UPGRADE_PATH',
      message: `the way to ${to.text} cannot lead through ${name}: ${readyEtcd}`,
      fix: `Name another release instead: ${stop.release}.`,
      blame: 'usage',
    });
  });
  return [...(await Promise.all(stops)), to].map(({ text }) => text);
}

const readyEtcd =
  'only etcd 3.5.26 can be upgraded to 3.6. From others, servers that were removed from the cluster come back as members of etcd';

function stopsMissing({ from, between, to }: UpgradePath): FleetError {
  const releases = [...between.map(({ minor, release }) => release ?? minor), to.text].join(', ');
  const ahead = to.minor - from.minor;
  const ready = between.find(({ release }) => release !== undefined)?.release;
  const why = ready === undefined ? '' : ` (${ready}: ${readyEtcd})`;
  return new FleetError({
    code: 'UPGRADE_PATH',
    message:
      ahead > 1
        ? `the servers run ${from.text}, and ${to.text} is ${ahead} minor versions ahead; a control plane takes them one at a time: ${releases}${why}`
        : `the servers run ${from.text}, and the way to ${to.text} leads through another release${why}`,
    fix: `Let fleet do them one after the other with --upgrade-path auto, or name the releases: --upgrade-path ${ready ?? `${between[0]?.minor}.2+k3s1`}.`,
  });
}

/** The versions of the servers, from the first API that answers, and whether they have embedded etcd. */
async function serversRun(
  invocation: Invocation,
  opened: OpenedFleet,
): Promise<{ readonly running: readonly K3sVersion[]; readonly hasEtcd: boolean }> {
  const { servers } = opened.cluster();
  const dataOf = new Map(
    servers.map((host) => {
      const { k3sServerLocation } = k3sNode(viewOf(host, opened.fleet)).settings;
      return [host.name, serverData(k3sServerLocation)] as const;
    }),
  );
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map([...dataOf].map(([name, data]) => [name, [k3sNodes, data]])),
    asRoot,
  );
  const hasEtcd = answers.some((answer) => {
    const data = dataOf.get(answer.host);
    return data !== undefined && answer.of(data)?.datastore === 'etcd';
  });
  for (const answer of answers) {
    const told = answer.of(k3sNodes);
    if (told === undefined || !('nodes' in told)) continue;
    const running = told.nodes
      .filter((node) => node.controlPlane)
      .flatMap((node) => parseVersion(node.version) ?? []);
    return { running, hasEtcd };
  }
  const failed = answers.find((answer) => answer.failed !== undefined)?.failed;
  throw (
    failed ??
    new FleetError({
      code: 'NOT_UPGRADABLE',
      message: 'no server answers, so the running version is unknown',
      fix: 'Bring the cluster up first: fleet up.',
    })
  );
}
