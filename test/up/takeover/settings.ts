/** The values in which the inventories of the colleagues differ. */
import { testedReleases } from '../../fleet/k3s-artifacts.ts';
import type { FakeNode } from '../../fleet/nodes.ts';
import type { ClusterState } from './history.ts';
import type { Change } from './scenario.ts';

/** A number for each value. Even and odd versions are the two releases. */
export type Settings = Readonly<Record<Change, number>>;

/** Of one minor version, so that both directions are allowed. */
export const releases = [testedReleases.first, testedReleases.patch] as const;

export const firstSettings: Settings = { 'server flag': 100, 'agent flag': 100, manifest: 0, version: 0 };

/** The step is odd, so that the release changes, and differs between colleagues. */
export function changed(settings: Settings, change: Change, colleague: number): Settings {
  return { ...settings, [change]: settings[change] + 2 * colleague + 1 };
}

const releaseOf = ({ version }: Settings): string => releases[version % 2 === 0 ? 0 : 1];

/** The servers' flag is in config.yaml. The agent's is in its unit, which the install script writes in a job. */
export function variablesOf(settings: Settings): Readonly<Record<string, unknown>> {
  return {
    k3s_version: releaseOf(settings),
    drain: 'all',
    server_config_yaml: `disable: [local-storage, metrics-server, servicelb, traefik]
kubelet-arg: [max-pods=${settings['server flag']}]`,
    extra_agent_args: `--kubelet-arg=max-pods=${settings['agent flag']}`,
  };
}

export function manifestOf({ manifest }: Settings): string {
  return `apiVersion: v1
kind: ConfigMap
metadata: {name: takeover, namespace: default}
data: {value: revision-${manifest}}
`;
}

/** What `record.sh` reports of a cluster with these settings. */
export function stateOf(settings: Settings, nodes: readonly FakeNode[]): ClusterState {
  return Object.fromEntries(
    nodes.flatMap(({ name, role }) => [
      [`${name} version`, releaseOf(settings)],
      [`${name} flag`, `max-pods=${settings[role === 'server' ? 'server flag' : 'agent flag']}`],
      ...(role === 'server' ? [[`${name} manifest`, `revision-${settings.manifest}`]] : []),
    ]),
  );
}
