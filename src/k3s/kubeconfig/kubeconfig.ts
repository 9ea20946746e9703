import { argumentsOf, choice, list, text } from '../../ansible/steps/arguments.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { Save } from '../../engine/action.ts';
import { askControl, askEach, type Queries } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { hostless } from '../../engine/phrase.ts';
import {
  type Change,
  change,
  type HostView,
  type Notice,
  type Plan,
  refuse,
  refuseWith,
  type Unchanged,
  unchanged,
  unchangedBut,
} from '../../engine/step.ts';
import { clusterName, defaultClusterName } from '../inventory/cluster.ts';
import { clientUrl } from '../network/api-address.ts';
import { askIdentities } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import {
  type Choice,
  chooseContext,
  type ExistingContext,
  existingContexts,
  identityOf,
} from './context-choice.ts';
import { clientAddress, isLeftBehind } from './current-servers.ts';
import type { ContextConflict } from './error-codes.ts';
import {
  contextKept,
  contextRenamed,
  contextTaken,
  contextTakenMeanwhile,
  kubeconfigExposed,
  kubeconfigInvalid,
  kubeconfigStaysExposed,
  noKubeconfigYet,
} from './error-codes.ts';
import { serverKubeconfig } from './facts/kubeconfig.ts';
import {
  currentContextOf,
  kubeconfigFiles,
  type LocalKubeconfig,
  localKubeconfig,
  localOf,
  withSaved,
} from './facts/local-kubeconfig.ts';
import { freshestKubeconfig, k3sEntryName } from './rules/admin-credentials.ts';
import {
  authorityOf,
  describes,
  entryFromK3s,
  hasEntry,
  mergeKubeconfig,
  withoutCluster,
} from './rules/kubeconfig.ts';

interface Observed {
  readonly remote: ReadonlyMap<string, Secret | undefined>;
  readonly local: LocalKubeconfig;
  readonly identities: ObservedIdentities;
}

/** The result of the step, if the kubeconfig contains the cluster. */
export type KubeconfigResult = {
  readonly context: string;
  readonly path: string;
  /** The current context, if it is not the one of this cluster. */
  readonly otherCurrent?: string;
};

type StepResult = KubeconfigResult & { readonly isServerOut?: true };

/** Whether the step has found a server at the inventory's address down or left behind, so that a failed connection needs no other cause. */
export function isServerOutIn(result: unknown): boolean {
  return (result as StepResult | undefined)?.isServerOut === true;
}

/** `undefined` for a result of the step that has only checked the name, and without one. */
export function kubeconfigIn(result: unknown): KubeconfigResult | undefined {
  const { context, path, otherCurrent } = (result ?? {}) as Partial<KubeconfigResult>;
  if (context === undefined || path === undefined) return undefined;
  return { context, path, ...(otherCurrent === undefined ? {} : { otherCurrent }) };
}

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent', 'free'],
    'Whether the file contains the cluster. With `absent`, fleet identifies the context by the CA of the servers, or by `authority` once k3s is removed. With `free` nothing is changed, and the step fails if the name belongs to another cluster. Default present.',
  ),
  authority: text(
    'With state: absent, the CA certificate that k3s_cluster_authority read before k3s was removed. May be empty.',
  ),
  unreachable: list(
    'Servers that are known to be unreachable. They are not queried, and so do not fail the run.',
  ),
  apis_down: list(
    'Servers whose API is not ready. The context avoids their addresses, and those of unreachable servers.',
  ),
});

export const k3sKubeconfigStep = k3sStep<typeof args, Observed>({
  name: 'k3s_kubeconfig',
  nodeEffect: 'live',
  k3s: { isDocumented: true },
  writesLocally: true,
  summary:
    'The kubeconfig on the control node contains the cluster under its name (see cluster_context), with the address api_vip or api_endpoint. The rest of the file stays as it is.',
  does: ({ state }) =>
    hostless(
      state === 'absent'
        ? 'remove the context from the kubeconfig'
        : state === 'free'
          ? 'check the context name in the kubeconfig'
          : 'write the context to the kubeconfig',
    ),
  args,
  examples: ['- k3s_kubeconfig:\n  run_once: true\n'],
  mayImpact({ state = 'present', unreachable }, host) {
    if (state !== 'present') return [];
    return [
      impactCheck(queriesFor(host, unreachable), ({ remote, local }) => {
        const identity = identityOf(k3sNode(host), host, authoritiesIn([...remote.values()]));
        const chosen = chooseContext(local, identity);
        return { localFiles: writtenFiles([chosen.local, ...[chosen.withDefaultName ?? []].flat()]) };
      }),
    ];
  },
  look: ({ unreachable }, host) => queriesFor(host, unreachable),
  plan(observed, args, host): Plan<Observed> {
    if (args.state === 'absent') return withoutContext(observed, host, args.authority ?? '');
    const node = k3sNode(host);
    const cluster = identifyCluster(observed.identities);
    const { url, warning: outage } = clientAddress(node, cluster, args.apis_down);
    const identity = identityOf(node, host, authoritiesIn([...observed.remote.values()]));
    const chosen = chooseContext(observed.local, identity);
    if (chosen.name === undefined) return refuseWith(contextTaken(conflictOf(chosen, url)));
    if (args.state === 'free') return unchanged(`no other cluster has the context ${chosen.name}`);
    const remote = freshestKubeconfig(
      [...observed.remote].map(([server, text]) => (isLeftBehind(cluster, server) ? undefined : text)),
    );
    if (remote === undefined) {
      return refuseWith(noKubeconfigYet());
    }
    const entry = entryFromK3s(remote.reveal(), node.settings.clusterContext, url);
    if (entry === undefined) {
      return refuse(
        'the kubeconfig of the server contains no cluster with embedded certificates',
        'Check /etc/rancher/k3s/k3s.yaml on the servers.',
      );
    }
    const { name, taken, withDefaultName } = chosen;
    const { path, text, currentElsewhere } = chosen.local;
    const contexts = [
      { name, file: chosen.local, mayBeCurrent: currentElsewhere !== true },
      ...(withDefaultName === undefined
        ? []
        : [{ name: defaultClusterName, file: withDefaultName, mayBeCurrent: false }]),
    ];
    const current = currentContextOf(observed.local);
    const isOther = current !== undefined && !contexts.some((one) => one.name === current);
    const result: StepResult = {
      context: name,
      path,
      ...(isOther ? { otherCurrent: current } : {}),
      ...(outage !== undefined || url !== clientUrl(node) ? { isServerOut: true } : {}),
    };
    const outdated = contexts.filter(
      (one) => !describes(one.file.text?.reveal(), { ...entry, name: one.name }, one.mayBeCurrent),
    );
    const [first] = outdated;
    if (first === undefined) {
      const files = contexts.map(({ file }) => file);
      const plan = withoutExposure(files, observed.local, `${path} has the context ${name}`, result);
      return { ...plan, warning: outage ?? plan.warning };
    }
    const exposure = exposureWarning(outdated.map(({ file }) => file));
    const renamed =
      taken === undefined || hasEntry(text?.reveal() ?? '', name)
        ? undefined
        : contextRenamed({ path, name, context: taken.context, server: taken.server });
    const [warning, ...warnings] = [outage, renamed, exposure].filter((one) => one !== undefined);
    const otherFiles = outdated.map(({ file }) => file).filter((file) => file.path !== first.file.path);
    const merged = (path: string, now: Secret | undefined): Secret => {
      // Another run may have added its cluster in the meantime. The step is then planned again.
      const still = chooseContext(withSaved(observed.local, path, now), identity);
      if (still.name !== name || still.withDefaultName?.path !== withDefaultName?.path) {
        const conflict = conflictOf(still, url);
        throw new FleetError(
          still.name === undefined ? contextTaken(conflict) : contextTakenMeanwhile(conflict),
        );
      }
      try {
        let merging = now?.reveal();
        for (const one of outdated.filter(({ file }) => file.path === path))
          merging = mergeKubeconfig(merging, { ...entry, name: one.name }, one.mayBeCurrent);
        return new Secret(merging ?? '');
      } catch (thrown) {
        throw usageError({
          ...kubeconfigInvalid({ path, reason: whyFailed(thrown) }),
          where: { file: path },
          cause: thrown,
        });
      }
    };
    const save = ({ path }: LocalKubeconfig): Save => ({
      kind: 'save',
      path,
      content: (now) => merged(path, now),
      mode: '0600',
      backup: true,
      isPrivate: true,
    });
    try {
      return change(
        changeReason(first.file, first.name, authoritiesIn([remote])),
        [save(first.file), ...otherFiles.map(save)],
        {
          does: [`write the context ${first.name} to ${first.file.path}`],
          diff: outdated.map((one) => ({
            subject: one.file.path,
            before: undefined,
            after: `context ${one.name} at ${url}\n`,
          })),
          shortDiff: [],
          localFiles: writtenFiles([first.file, ...otherFiles]),
          after: {
            local: [first.file, ...otherFiles].reduce(
              (local, file) => withSaved(local, file.path, merged(file.path, file.text)),
              observed.local,
            ),
          },
          result: () => result,
          ...(exposure && unverified),
          ...(warning && { warning }),
          impact: warnings.length === 0 ? undefined : [impactCheck({}, () => ({ warnings }))],
        },
      );
    } catch (thrown) {
      if (!(thrown instanceof FleetError)) throw thrown;
      return refuseWith(thrown);
    }
  },
});

function queriesFor(host: HostView, unreachable: readonly string[] = []): Queries<Observed> {
  const { servers: all, settings, peer } = k3sNode(host);
  const servers = all.filter((server) => !unreachable.includes(server));
  return {
    remote: askEach(servers, serverKubeconfig),
    identities: askIdentities({ servers, peer }),
    local: askControl(localKubeconfig(kubeconfigFiles(settings.kubeconfig), settings.clusterContext)),
  };
}

/** These files, and the backups of those that exist. */
export function writtenFiles(files: readonly LocalKubeconfig[]): readonly string[] {
  return files.flatMap(({ path, text }) => (text === undefined ? [path] : [path, `${path}.bak`]));
}

/** Names the first of these files that fleet makes private by writing it. */
export function exposureWarning(files: readonly LocalKubeconfig[]): Notice | undefined {
  const [exposure] = files.flatMap((file) => file.exposure ?? []);
  return exposure && kubeconfigExposed(exposure);
}

/** Some file systems ignore a new mode, which must not fail the run. */
const unverified = { imperative: true } as const;

/** For files that have the admin key already. */
function withoutExposure(
  files: readonly LocalKubeconfig[],
  local: LocalKubeconfig,
  because: string,
  result: StepResult,
): Unchanged | Change<Observed> {
  const file = files.find(({ exposure }) => exposure?.isFixable);
  if (file === undefined) {
    const [exposure] = files.flatMap((one) => one.exposure ?? []);
    return { ...unchanged(because, result), warning: exposure && kubeconfigStaysExposed(exposure) };
  }
  const { path, text } = file;
  const save: Save = {
    kind: 'save',
    path,
    content: (now) => now ?? new Secret(''),
    mode: '0600',
    isPrivate: true,
  };
  return change(`${because}, and other users have access to it`, [save], {
    does: [`set the mode of ${path} to 0600`],
    shortDiff: [],
    after: { local: withSaved(local, path, text) },
    result: () => result,
    warning: exposureWarning([file]),
    ...unverified,
  });
}

function changeReason({ path, text }: LocalKubeconfig, name: string, authorities: readonly string[]): string {
  if (text === undefined) return `${path} does not exist`;
  const authority = authorityOf(text.reveal(), name);
  return authority === undefined || authorities.includes(authority)
    ? `${path} has no context ${name}, or its values differ`
    : `the context ${name} in ${path} has another CA, from an earlier installation or before a rotation`;
}

function conflictOf({ local, taken }: Choice, url: string): ContextConflict {
  return { path: local.path, context: taken?.context ?? '', server: taken?.server, url };
}

/** Keeps same-named contexts of other clusters, and keeps this cluster's context while one of its servers remains. */
function withoutContext(observed: Observed, host: HostView, knownAuthority: string): Plan<Observed> {
  const node = k3sNode(host);
  const { clusterContext } = node.settings;
  const ownName = clusterName(host.fleet, node.cluster);
  const authorities = [
    ...(knownAuthority === '' ? [] : [knownAuthority]),
    ...authoritiesIn([...observed.remote.values()]),
  ];
  const identity = identityOf(node, host, authorities);
  const there = existingContexts(observed.local, identity);
  const [first] = there;
  if (first === undefined) return unchanged(`${observed.local.path} has no context ${ownName}`);
  const staying = node.servers.filter((server) => !isInPlay(host, server));
  if (staying.length > 0) return unchanged(`the cluster continues on ${staying.join(', ')}`);
  if (authorities.length === 0) {
    const { name, path } = there.find(({ isAtOwnAddress }) => isAtOwnAddress) ?? first;
    return unchangedBut(
      'no server can confirm that the context belongs to this cluster',
      contextKept({ path, name }),
    );
  }
  const [own, ...more] = there.filter(
    ({ name, authority, isAtOwnAddress }) =>
      (name === clusterContext || name === ownName || isAtOwnAddress) &&
      authority !== undefined &&
      authorities.includes(authority),
  );
  if (own === undefined)
    return unchanged(`the context ${first.name} in ${first.path} belongs to another cluster`);
  const removal = ({ name, path }: ExistingContext): Save => ({
    kind: 'save',
    path,
    content: (now) => new Secret(withoutCluster(now?.reveal() ?? '', name) ?? now?.reveal() ?? ''),
    mode: '0600',
    backup: true,
  });
  return change(`${own.path} has the context ${own.name}`, [removal(own), ...more.map(removal)], {
    does: [`remove the context ${own.name} from ${own.path}`],
    diff: [own, ...more].map(({ name, path }) => ({
      subject: path,
      before: `context ${name}\n`,
      after: undefined,
    })),
    shortDiff: [],
    localFiles: writtenFiles([own, ...more].map(({ name }) => localOf(name, observed.local))),
    after: {
      local: [own, ...more].reduce((local, { name, path }) => {
        const text = localOf(name, local).text?.reveal() ?? '';
        return withSaved(local, path, new Secret(withoutCluster(text, name) ?? text));
      }, observed.local),
    },
  });
}

export function authoritiesIn(kubeconfigs: readonly (Secret | undefined)[]): readonly string[] {
  return kubeconfigs.flatMap((text) =>
    text === undefined ? [] : (authorityOf(text.reveal(), k3sEntryName(text)) ?? []),
  );
}

/** Whether the play includes a host: `--limit` excludes some. */
function isInPlay(host: HostView, name: string): boolean {
  const names = host.vars.get('ansible_play_hosts_all');
  return !Array.isArray(names) || names.includes(name);
}
