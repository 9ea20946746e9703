import { askControl, askEach, type Queries } from '../../engine/fact.ts';
import {
  type HostView,
  type Notice,
  type Plan,
  type Refuse,
  refuseWith,
  type Unchanged,
  unchanged,
  unchangedBut,
} from '../../engine/step.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { apiServerVersion } from '../facts/nodes.ts';
import { companions } from '../host/companions.ts';
import { settingInvalid } from '../inventory/error-codes.ts';
import { inputOf, replacesData } from '../inventory/operation-inputs.ts';
import { binaryQueries, isRelease, type ObservedBinary, whyNotRelease } from '../node/binary.ts';
import { finalRelease } from '../node/coming-releases.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { namedRelease } from '../node-view/queries.ts';
import { writtenForK3s } from '../node-view/written-settings.ts';
import { whyNoEmbeddedRegistry } from '../registries/rules/embedded-registry.ts';
import { type SettingProblem, settingDetails } from '../rules/setting-problem.ts';
import { assumedRelease, newerVersionWarning } from '../rules/supported-releases.ts';
import { compareVersions, isChannel, type K3sVersion } from '../rules/version.ts';
import { settingProblems } from '../settings/check-settings.ts';
import { containerdTemplateChecks } from './containerd-template.ts';
import {
  agentNewerThanOutsideServer,
  channelBehindInstalled,
  channelIgnoresSettings,
  channelTooNew,
  releaseLacksEmbeddedRegistry,
} from './error-codes.ts';
import { unmanagedArgumentsCheck } from './unmanaged-arguments.ts';

interface Observed extends ObservedBinary {
  /** The version that `k3s_version` resolves to, regardless of the installed versions. */
  readonly named: K3sVersion;
  /** Only for a channel: the binary of the play's first node. */
  readonly first: ReadonlyMap<string, InstalledBinary | undefined>;
  /** Only if the servers are managed elsewhere: their version, as read by this agent and by the play's first agent. */
  readonly apiVersions: ReadonlyMap<string, K3sVersion | undefined>;
}

/** Checks all hosts before any change. k3s_binary would also refuse, but only after other hosts have changed. */
export const k3sReleaseStep = nodeStep<Observed>({
  name: 'k3s_release',
  k3s: { report: { errorsFrom: 'version' } },
  summary:
    'The version in k3s_version is a valid upgrade from the installed one (servers can neither skip a minor version nor go back to one) and supports the settings of the inventory and of config files on the host. Warns if a channel resolves to a version that is newer than fleet knows, or older than the installed one, and of a containerd template that may not work with a new version. Changes nothing.',
  readsOnly: true,
  look(node, host): Queries<Observed> {
    const { servers, settings, peer } = node;
    const first = companions(host)[0]?.name ?? host.name;
    const apiOf = (agent: string) => apiServerVersion(peer(agent).settings.k3sServerLocation);
    return {
      ...binaryQueries(node),
      named: askControl(namedRelease(node)),
      first: askEach(isChannel(settings.k3sVersion) ? [first] : [], installedBinary),
      apiVersions: askEach(servers.length === 0 ? [...new Set([host.name, first])] : [], apiOf),
    };
  },
  plan(observed, node, host): Plan<Observed> {
    const { installed, wanted } = observed;
    const { embeddedRegistry, registriesConfigYaml } = node.settings;
    const registryProblem = embeddedRegistry
      ? whyNoEmbeddedRegistry(wanted, registriesConfigYaml)
      : undefined;
    if (registryProblem !== undefined) {
      const { because: reason, fix: correction } = registryProblem;
      return refuseWith(releaseLacksEmbeddedRegistry({ version: wanted.text, reason, correction }));
    }
    const final = finalRelease(host, wanted);
    const problem = [...new Set([wanted, final])]
      .flatMap((version) => settingProblems(writtenForK3s(node), version))
      .find(({ isFatal }) => isFatal);
    if (problem !== undefined) return refuseWith(settingInvalid(settingDetails(problem)));
    if (isRelease(installed, wanted)) return allowed(`${wanted.text} is installed`, host, observed);
    const impact = [
      unmanagedArgumentsCheck(node, final, !inputOf(host, 'reports_drift') && !replacesData(host)),
      ...(installed.version === undefined ? [] : containerdTemplateChecks(node, installed.version, final)),
    ];
    return (
      whyNotRelease(host, observed) ??
      newerThanServer(observed) ?? { ...allowed(`${wanted.text} can be installed`, host, observed), impact }
    );
  },
});

/** @see https://kubernetes.io/releases/version-skew-policy/#kubelet */
function newerThanServer({ wanted, apiVersions }: Observed): Refuse | undefined {
  const server = [...apiVersions.values()].find((version) => version !== undefined);
  if (server === undefined || wanted.minor <= server.minor) return undefined;
  return refuseWith(agentNewerThanOutsideServer({ version: wanted.text, running: server.text }));
}

function allowed(because: string, host: HostView, observed: Observed): Unchanged {
  const warning = channelBehind(host, observed) ?? channelWarnings(host, observed.wanted);
  return warning === undefined ? unchanged(because) : unchangedBut(because, warning);
}

/** Reported by the first node, and by nodes that stay on a different version than the first. */
function channelBehind(host: HostView, { named, wanted, first }: Observed): Notice | undefined {
  if (compareVersions(named, wanted) === 0) return undefined;
  const isReported = [...first].some(
    ([name, binary]) => name !== host.name && binary?.version?.text === wanted.text,
  );
  if (isReported) return undefined;
  const channel = k3sNode(host).settings.k3sVersion;
  return channelBehindInstalled({ channel, version: named.text, installed: wanted.text });
}

/** Warnings about the version that a channel resolves to, which is known only now. An exact version was validated with the inventory. */
function channelWarnings(host: HostView, desired: K3sVersion): Notice | undefined {
  const node = k3sNode(host);
  const { role, settings, peer } = node;
  if (!isChannel(settings.k3sVersion)) return undefined;
  const nodes = companions(host);
  const newer = nodes[0]?.name === host.name ? newerVersionWarning(desired) : undefined;
  const { hasMinor } = assumedRelease(settings.k3sVersion);
  const isReportedByFirst = ({ setting, because }: SettingProblem): boolean => {
    const first = nodes.find(({ name }) => peer(name).role === role)?.name ?? host.name;
    return (
      first !== host.name &&
      settingProblems(writtenForK3s(peer(first)), desired).some(
        (other) => other.setting === setting && other.because === because,
      )
    );
  };
  const unknown = settingProblems(writtenForK3s(node), desired)
    // The validation of the inventory has reported the others.
    .filter(({ dependsOnRelease, dependsOnMinor }) => dependsOnRelease || (dependsOnMinor && !hasMinor))
    .filter((problem) => !isReportedByFirst(problem))
    .map((problem) => settingInvalid(settingDetails(problem)));
  const version = desired.text;
  if (newer !== undefined) return channelTooNew({ version, warnings: [newer, ...unknown] });
  return unknown.length === 0 ? undefined : channelIgnoresSettings({ version, warnings: unknown });
}
