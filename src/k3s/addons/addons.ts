import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { commaParts } from '../../core/words.ts';
import { type Wait, waitUntil } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, type HostView, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import { manifestsFolder } from '../node/manifests-folder.ts';
import { k3sNode } from '../node/node.ts';
import { bringsItsOwnNetwork } from '../node/readiness.ts';
import { k3sSetting } from '../node/written-settings.ts';
import { type AddonFault, addonFaults, mayRecover } from './addon-health.ts';
import { type AddonPods, addonPods, addonsRanMark, withoutDisabled } from './addon-pods.ts';

const args = argumentsOf([], {
  wait: flag('Waits until they run, but not longer than node_ready_timeout, nor for pods that cannot start.'),
});

interface Seen {
  readonly addons: AddonPods;
}

/**
 * Runs on one server of the cluster: `run_once`. Pods that do not run are no failure, because the cause may be outside of the cluster
 * (a registry, a network plugin to be installed later).
 */
export const k3sAddonsStep = defineStep<typeof args, Seen>({
  name: 'k3s_addons',
  summary:
    'The enabled add-ons of k3s run: CoreDNS, local storage, metrics-server, Traefik. Otherwise a warning names the pods and the reason. Checked until they have run once with the installed release.',
  readsOnly: true,
  args,
  examples: ['- k3s_addons: {wait: true}\n  run_once: true\n', '- k3s_addons:\n  run_once: true\n'],
  look: (args, host) => ({
    // A plan comes later than the start of the cluster: `fleet status` is where a person looks whether they run.
    addons: ask(
      addonPods(manifestsFolder(host), args.wait === true || host.vars.get('ansible_check_mode') === true),
    ),
  }),
  plan(observed, args, host): Plan<Seen> {
    const node = k3sNode(host);
    const disabled = commaParts(k3sSetting(node, 'disable') ?? '');
    const addons = withoutDisabled(observed.addons, disabled);
    if (addons.kind === 'ran') return unchanged('they have run with this release');
    if (addons.kind === 'unavailable') return unchanged(`the API does not answer: ${addons.because}`);
    if (addons.enabled.length === 0) return unchanged('this server has no add-ons of k3s');
    const withoutCharts = k3sSetting(node, 'disable-helm-controller') === 'true';
    const faultsIn = (now: AddonPods): readonly AddonFault[] =>
      addonFaults(withoutDisabled(now, disabled), withoutCharts);
    const faults = faultsIn(addons);
    if (faults.length === 0) {
      return change(
        `${addons.enabled.join(', ')} run`,
        [
          {
            kind: 'run',
            what: 'record that they run',
            script: sh`mkdir -p /run/k3s && touch ${addonsRanMark}`,
          },
        ],
        { changesNothing: true, after: { addons: { kind: 'ran' } } },
      );
    }
    const waitsForNetwork = bringsItsOwnNetwork(node);
    if (args.wait === true) {
      if (waitsForNetwork || !faults.some(mayRecover)) return unchanged('waiting would not help');
      return change(saidOf(faults), [addonsWait(host, node.settings.nodeReadyTimeoutS, faultsIn)], {
        changesNothing: true,
        imperative: true,
      });
    }
    const isStarting = faults.every(mayRecover);
    return unchangedBut('some add-ons of k3s do not run', {
      code: 'ADDON_NOT_RUNNING',
      message: isStarting
        ? `add-ons of k3s are still starting: ${faults.map(({ addon }) => addon).join(', ')}`
        : `add-ons of k3s do not run: ${saidOf(faults)}`,
      fix: waitsForNetwork
        ? 'flannel-backend is none: install a network plugin, and they start.'
        : isStarting
          ? 'fleet status tells whether they run.'
          : `Look at the pods: kubectl describe pods -n kube-system ${faults.flatMap(({ pod }) => pod?.name ?? []).join(' ')}`.trim(),
    });
  },
});

/** Ends without an error, because a later step says what does not run. */
function addonsWait(
  host: HostView,
  seconds: number,
  faultsIn: (seen: AddonPods) => readonly AddonFault[],
): Wait {
  let end: number | undefined;
  return waitUntil({
    what: 'the add-ons of k3s to run',
    fact: addonPods(manifestsFolder(host)),
    holds: (now) => {
      end ??= Date.now() + scaled(seconds * 1000);
      const faults = faultsIn(now);
      if (now.kind === 'unavailable') return Date.now() > end || now.because;
      return Date.now() > end || !faults.some(mayRecover) || saidOf(faults);
    },
    // The end above comes first.
    deadlineMs: (seconds + 60) * 1000,
    everyMs: 1000,
  });
}

function saidOf(faults: readonly AddonFault[]): string {
  return faults.map(({ addon, because }) => `${addon}: ${because}`).join('; ');
}
