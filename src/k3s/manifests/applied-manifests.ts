import { basename } from 'node:path';
import { type FileDigests, fileDigests } from '../../ansible/facts/file-digests.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { oncePer } from '../../core/once-per.ts';
import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { nameList } from '../../core/wording.ts';
import type { Action, Request, Wait } from '../../engine/action.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, type Plan, unchanged } from '../../engine/step.ts';
import { mergePatch } from '../../kubernetes/api-write.ts';
import { addonPath } from '../addons/facts/owned-objects.ts';
import { importsInCluster } from '../node/import-watch.ts';
import { manifestsFolder } from '../node/manifests-folder.ts';
import { waitOnApi } from '../node/wait-obstacles.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { addonOf, disabledComponents } from '../rules/addons.ts';
import { claimsCreatedEmpty, manifestFailed, manifestWaitFailed } from './error-codes.ts';
import {
  airgapManifests,
  type LocalManifest,
  type LocalManifests,
  localManifests,
  manifestErrors,
} from './facts/local-manifests.ts';
import { type ManifestState, type ManifestStates, manifestStates } from './facts/manifest-states.ts';
import { type IncompleteManifest, incompleteManifests } from './facts/missing-objects.ts';
import { failureGraceS } from './rules/manifest-failures.ts';
import { parseManifest } from './rules/manifest-objects.ts';

const args = argumentsOf([], {
  state: choice(
    ['applied', 'checked'],
    'With `checked` the cluster is not queried: the step fails if k3s could not parse a manifest that is new or changed. Default applied.',
  ),
});

interface Observed {
  readonly local?: LocalManifests;
  readonly airgap?: LocalManifests;
  readonly digests?: FileDigests;
  readonly states?: ManifestStates;
  readonly incomplete?: readonly IncompleteManifest[];
}

/** Runs on one server of the cluster, after the charts, whose namespaces and kinds a manifest may need: `run_once`. */
export const k3sAppliedManifestsStep = k3sStep<typeof args, Observed>({
  name: 'k3s_applied_manifests',
  nodeEffect: 'live',
  k3s: { rollout: { mayRestoreWorkloads: true }, isDocumented: true },
  summary:
    "k3s has applied the manifests that `k3s_manifests` wrote, and again those of which an object is missing. Waits for that, at most node_ready_timeout, and fails with k3s' own reason.",
  does: ({ state }) => hostless(state === 'checked' ? 'check the manifests' : 'apply the manifests'),
  args,
  examples: [
    '- k3s_applied_manifests:\n  run_once: true\n',
    '- k3s_applied_manifests: {state: checked}\n  run_once: true\n',
  ],
  look({ state }, host) {
    const { role, settings } = k3sNode(host);
    if (role !== 'server' || (settings.extraManifests.length === 0 && settings.airgapDir === undefined))
      return {};
    const directory = manifestsFolder(host);
    const local = localManifests(settings.extraManifests, host);
    const airgap = airgapManifests(settings.airgapDir, host);
    return {
      local: askControl(local),
      airgap: askControl(airgap),
      ...(state === 'checked'
        ? { digests: ask(fileDigests(directory)) }
        : { states: ask(manifestStates(directory)), incomplete: ask(incompleteManifests([local, airgap])) }),
    };
  },
  plan({ local = [], airgap = [], digests, states, incomplete = [] }, _args, host): Plan<Observed> {
    const desired = [...local, ...airgap];
    if (desired.length === 0) return unchanged('there are no extra manifests');
    if (states === undefined) {
      // Files that are already on the server are not validated here: k3s reports their errors.
      const changed = desired.filter(({ path, sha256 }) => digests?.get(basename(path)) !== sha256);
      const [error] = changed.flatMap(manifestErrors);
      if (error !== undefined) throw error;
      return unchanged('k3s can parse the manifests');
    }
    const isPlan = host.vars.get('ansible_check_mode') === true;
    if ('unavailable' in states) {
      const because = `the API does not answer: ${states.unavailable}`;
      return isPlan
        ? unchanged(because)
        : change(because, [appliedWait(desired, host)], {
            does: ['wait for k3s to apply the manifests'],
            changesNothing: true,
          });
    }
    const unapplied = unappliedIn(states.manifests, desired);
    const hasFailed = unapplied.some(({ state }) => state === 'failed');
    const gaps = incomplete.filter(({ name }) =>
      states.manifests.some((one) => one.name === name && one.state === 'applied'),
    );
    const names = [...unapplied, ...gaps].map(({ name }) => name);
    const isChange = hasFailed || gaps.length > 0;
    if (names.length === 0) return unchanged('k3s has applied all manifests');
    if (isPlan && !isChange) return unchanged(describedManifests(unapplied));
    const paths = names.map((name) => `${manifestsFolder(host)}/${name}`);
    const claims = gaps.flatMap(({ newClaims }) => newClaims);
    const applied = states.manifests.map(({ name }) => ({ name, state: 'applied', reason: '' }) as const);
    const wait = appliedWait(desired, host);
    const [first = wait, ...rest]: readonly Action[] = [
      ...gaps.map(forgetChecksum),
      // k3s ignores a file whose mtime is unchanged, even if its Addon was deleted. A new mtime also discards earlier failures.
      {
        kind: 'run',
        what: `have k3s apply ${names.join(', ')}`,
        danger: 'none',
        script: sh`touch -c ${paths}`,
      },
      wait,
    ];
    return change(
      [
        describedManifests(unapplied),
        ...gaps.map(({ name, missing }) => `the cluster lacks ${nameList(missing)} of ${name}`),
      ]
        .filter(Boolean)
        .join('; '),
      [first, ...rest],
      {
        touches: ['kubernetes:*'],
        after: { states: { manifests: applied }, incomplete: [] },
        ...(gaps.length === 0 ? {} : { does: gaps.map(repairPhrase) }),
        ...(claims.length === 0 ? {} : { warning: claimsCreatedEmpty({ claims }) }),
        ...(isChange ? {} : { changesNothing: true as const }),
      },
    );
  },
});

/** While k3s runs, it skips a file whose checksum its Addon has. */
function forgetChecksum({ name }: IncompleteManifest): Request {
  return {
    kind: 'request',
    what: `reset the checksum of the Addon ${addonOf(name)}`,
    writes: [mergePatch(addonPath(addonOf(name)), { spec: { checksum: '' } })],
  };
}

function repairPhrase({ name, missing, rerunJobs }: IncompleteManifest): string {
  const jobs = rerunJobs.length === 0 ? '' : `, and run the Job ${nameList(rerunJobs)} again`;
  return `apply ${name} again, to create ${nameList(missing)}${jobs}`;
}

function unappliedIn(states: readonly ManifestState[], desired: LocalManifests): readonly ManifestState[] {
  return states.filter(
    ({ name, state }) => state !== 'applied' && desired.some(({ path }) => basename(path) === name),
  );
}

function describedManifests(states: readonly ManifestState[]): string {
  return states
    .map(({ name, state, reason }) =>
      state === 'failed' ? manifestFailed({ name, reason }).message : `k3s has not applied ${name} yet`,
    )
    .join('; ');
}

/** k3s needs up to 15 s to notice a file, however short node_ready_timeout is. */
const minTimeoutS = 60;

const objectsOf = oncePer(({ content }: LocalManifest) => parseManifest(content).objects);

function appliedWait(desired: LocalManifests, host: HostView): Wait {
  const { settings, config, extraArgs } = k3sNode(host);
  const delay = importsInCluster(k3sNode(host));
  const failingSince = new Map<string, number>();
  const isFinal = ({ name, reason }: ManifestState): boolean => {
    const since = failingSince.get(name) ?? Date.now();
    failingSince.set(name, since);
    const own = desired.filter(({ path }) => basename(path) === name);
    const graceS = failureGraceS(
      reason,
      own.flatMap((one) => objectsOf(one)),
      {
        others: desired.filter((one) => !own.includes(one)).flatMap((one) => objectsOf(one)),
        hasCharts: settings.charts.length > 0,
        hasTraefik: !disabledComponents(config, extraArgs).has('traefik'),
      },
    );
    return Date.now() - since >= scaled(graceS * 1000);
  };
  return waitOnApi({
    what: 'k3s to apply the manifests',
    fact: manifestStates(manifestsFolder(host)),
    holds: (states) =>
      'unavailable' in states
        ? states.unavailable
        : describedManifests(unappliedIn(states.manifests, desired)) || true,
    hopeless: (states) => {
      // A manifest may need the CRDs or the webhook of a pod that waits for its image.
      if (delay.current !== undefined) failingSince.clear();
      if ('unavailable' in states) return undefined;
      const failed = unappliedIn(states.manifests, desired).filter(({ state }) => state === 'failed');
      return describedManifests(failed.filter(isFinal)) || undefined;
    },
    fault: (reason) => manifestWaitFailed({ reason }),
    deadlineMs: Math.max(settings.nodeReadyTimeoutS, minTimeoutS) * 1000,
    delay,
  });
}
