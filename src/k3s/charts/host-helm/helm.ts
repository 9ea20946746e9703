import type { Static } from '@sinclair/typebox';
import { type Content, contentOf, type FileState, fileAt } from '../../../ansible/facts/file.ts';
import { withSecretPlaces } from '../../../ansible/jinja/secretly.ts';
import { argumentsOf, choice, flag, linkTarget, text, whole } from '../../../ansible/steps/arguments.ts';
import { option } from '../../../ansible/steps/run-action.ts';
import { secondsIn } from '../../../core/duration.ts';
import { lines, type ShellScript, sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import { listed } from '../../../core/words.ts';
import type { Run } from '../../../engine/action.ts';
import { dangerSubject } from '../../../engine/danger.ts';
import { ask, type Queries } from '../../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../../engine/step.ts';
import { flagIf, HelmCommand, helmArguments, helmFailure } from './helm-command.ts';
import {
  type ChartSource,
  chartQuery,
  parseReleaseState,
  type Release,
  type ReleaseState,
  releaseQuery,
} from './release-facts.ts';
import { changedKeys, type GivenValues, givenValues, valuesArguments } from './release-values.ts';

const args = argumentsOf(
  ['release_name', 'release_namespace'],
  {
    release_name: text('The name of the release.', { aliases: ['name'] }),
    release_namespace: text('The namespace of the release.', { aliases: ['namespace'] }),
    release_state: choice(['present', 'absent'], 'Default present.', { aliases: ['state'] }),
    chart_ref: linkTarget(
      'The chart: REPOSITORY/NAME, a URL, oci://…, or a directory or archive on the host.',
    ),
    chart_version: text('The version of the chart, or a range. Default: the latest.'),
    chart_repo_url: text('The URL of the repository, if chart_ref is only a name.'),
    ...valuesArguments,
    create_namespace: flag('Creates the namespace if it is missing.'),
    update_repo_cache: flag('Runs `helm repo update` first. This alone counts as no change.'),
    dependency_update: flag('Runs `helm dependency update` for a directory first.', { aliases: ['dep_up'] }),
    wait: flag('Waits until the objects are ready, or deleted.'),
    timeout: text('How long Helm waits for each operation: 10m. Default 5m.'),
    wait_timeout: text('The older name of timeout.'),
    atomic: flag('Rolls a failed upgrade back. Implies wait.'),
    force: flag(
      'Upgrades in every run, and replaces the objects. Helm 4 refuses this for releases with server-side apply.',
    ),
    replace: flag('Reuses the name of a failed or uninstalled release.'),
    purge: flag('With `absent`: deletes the history too. Default true.'),
    disable_hook: flag('Runs no hooks.'),
    skip_crds: flag("Does not install the chart's CRDs."),
    history_max: whole('The number of revisions to keep.', { minimum: 0 }),
    post_renderer: text('A program that edits the manifests; with Helm 4, a plugin.'),
    insecure_skip_tls_verify: flag("Does not verify the repository's certificate.", {
      aliases: ['skip_tls_certs_check'],
    }),
    ...helmArguments,
  },
  'A release is upgraded if its chart has another name or version, its values differ, or it is not deployed. The plugin helm-diff is not used: give an edited local chart a new version.',
);

type Args = Static<typeof args>;

type Observed = { readonly state: ReleaseState } & {
  readonly [query: `file ${string}`]: FileState;
  readonly [query: `content ${string}`]: Content;
};

const DEFAULT_TIMEOUT_S = 300;

/** `kubernetes.core.helm`, with the Helm of the host. */
export const helmStep = defineStep<typeof args, Observed>({
  name: 'helm',
  summary: 'Installs, upgrades or uninstalls a release with the Helm of the host.',
  args,
  examples: [
    `- helm:
    name: cert-manager
    namespace: cert-manager
    create_namespace: true
    chart_ref: oci://quay.io/jetstack/charts/cert-manager
    chart_version: v1.18.2
    values: {crds: {enabled: true}}
    kubeconfig: /etc/rancher/k3s/k3s.yaml
    wait: true`,
  ],
  alters: ['state'],
  moreHostPaths: () => ['values_files', 'kubeconfig'],
  look(args, host): Queries<Observed> {
    const release = releaseQuery(args.release_name, args.release_namespace);
    const isPresent = args.release_state !== 'absent' && args.chart_ref !== undefined;
    const query = isPresent ? lines(release, chartQuery(sourceOf(args))) : release;
    const fact = new HelmCommand(args, host).fact('kubernetes:helm', query, parseReleaseState);
    const files = (isPresent ? localFiles(args) : []).flatMap((path) => [
      [`file ${path}`, ask(fileAt(path))],
      [`content ${path}`, ask(contentOf(path))],
    ]);
    return { state: ask({ ...fact, volatile: true }), ...Object.fromEntries(files) };
  },
  plan(observed, args, host): Plan<Observed> {
    const { release, failure } = observed.state;
    const timeout = args.timeout ?? args.wait_timeout;
    if (timeout !== undefined && secondsIn(timeout) === undefined)
      return refuse(`the timeout ${timeout} is not a duration`, 'Write it as 600s or 10m.');
    if (failure !== undefined)
      return helmFailure(
        failure,
        release === undefined
          ? 'Check that the cluster runs. On a k3s server add become: true and kubeconfig: /etc/rancher/k3s/k3s.yaml.'
          : 'Check chart_ref and chart_version, and that this user has added the repository.',
      );
    const helm = new HelmCommand(args, host);
    return args.release_state === 'absent'
      ? planAbsent(release, helm, args)
      : planPresent(observed, helm, args);
  },
});

function planAbsent(release: Release | undefined, helm: HelmCommand, args: Args): Plan<Observed> {
  const { release_name: name } = args;
  if (release === undefined || release.status === 'uninstalled')
    return planIdle(`the release ${name} is not installed`, release, helm, args);
  const words = [
    'uninstall',
    ...flagIf(args.purge === false, '--keep-history'),
    ...commonOptions(args),
    '--',
    name,
  ];
  const action = helm.action(
    `uninstall the release ${name}`,
    sh`"$helm" ${words}`,
    dangerSubject('helm-release', name, args.release_namespace),
  );
  return planChange(`the release ${name} is ${release.status}`, action, words, helm, args);
}

function planPresent(observed: Observed, helm: HelmCommand, args: Args): Plan<Observed> {
  const { release_name: name, chart_ref: chart, values_files: files = [] } = args;
  if (chart === undefined) return refuse('chart_ref is missing', 'Add the chart, or state: absent.');
  const missing = localFiles(args).find((path) => observed[`file ${path}`]?.followed === undefined);
  if (missing !== undefined)
    return refuse(`the values file ${missing} is not on the host`, 'Copy it there first, or use values.');
  const values = givenValues(
    args,
    files.map((path) => observed[`content ${path}`]?.text),
  );
  if ('verdict' in values) return values;
  const { release } = observed.state;
  const because = upgradeReason(observed.state, values, args);
  if (because === undefined)
    return planIdle(`${name} is deployed with ${release?.chart}`, release, helm, args);
  const isNew = release === undefined || release.status === 'uninstalled';
  const words = upgradeWords(release, args);
  const script = lines(
    ...(args.dependency_update === true ? [dependencyScript(chart)] : []),
    sh`printf %s ${values.input} | "$helm" ${words}`,
  );
  const action = helm.action(`${isNew ? 'install' : 'upgrade'} the release ${name}`, script);
  return planChange(because, action, words, helm, args);
}

function dependencyScript(chart: string): ShellScript {
  return sh`[ ! -d ${chart} ] || "$helm" dependency update -- ${chart} >/dev/null || exit`;
}

/** Names only the keys of values, which may be secrets. */
function upgradeReason(
  { release, offered }: ReleaseState,
  { all }: GivenValues,
  args: Args,
): string | undefined {
  if (release?.status !== 'deployed')
    return `the release ${args.release_name} is ${release?.status ?? 'not installed'}`;
  if (offered !== undefined && offered.chart !== release.chart)
    return `the chart is ${release.chart}, not ${offered.chart}`;
  if (offered !== undefined && offered.app_version !== release.app_version)
    return `the app version is ${release.app_version || 'empty'}, not ${offered.app_version || 'empty'}`;
  if (all === undefined) return 'one of values_files cannot be compared';
  const keys = changedKeys(release.values, all, args);
  if (keys.length > 0) return `the values differ in ${listed(keys)}`;
  return args.force === true ? 'force is true' : undefined;
}

function upgradeWords(release: Release | undefined, args: Args): readonly string[] {
  const { reference, options } = sourceOf(args);
  const command =
    args.replace === true && release?.status !== 'deployed'
      ? ['install', '--replace']
      : [
          ...['upgrade', '--install'],
          ...flagIf(args.reset_values ?? true, '--reset-values'),
          ...flagIf(args.reuse_values, '--reuse-values'),
          ...flagIf(args.reset_then_reuse_values, '--reset-then-reuse-values'),
          ...flagIf(args.force === true && release !== undefined, '--force'),
          ...option('--history-max', args.history_max),
        ];
  return [
    ...command,
    ...options,
    ...commonOptions(args),
    ...flagIf(args.atomic, '--atomic'),
    ...flagIf(args.create_namespace, '--create-namespace'),
    ...flagIf(args.skip_crds, '--skip-crds'),
    ...option('--post-renderer', args.post_renderer),
    ...[...(args.values_files ?? []), '-'].flatMap((file) => ['--values', file]),
    ...['--', args.release_name, reference],
  ];
}

function commonOptions(args: Args): readonly string[] {
  return [
    ...['--namespace', args.release_namespace],
    ...['--timeout', `${scaled(timeoutS(args))}s`],
    ...flagIf(args.wait, '--wait'),
    ...flagIf(args.disable_hook, '--no-hooks'),
  ];
}

function timeoutS(args: Args): number {
  return secondsIn(args.timeout ?? args.wait_timeout ?? '') ?? DEFAULT_TIMEOUT_S;
}

function planIdle(
  because: string,
  release: Release | undefined,
  helm: HelmCommand,
  args: Args,
): Plan<Observed> {
  const result = { ...helm.result(), status: statusOf(release) };
  if (args.update_repo_cache !== true) return unchanged(because, result);
  return change(because, [updateAction(helm)], {
    imperative: true,
    changesNothing: true,
    after: {},
    result: () => result,
  });
}

/** Helm's exit status decides: a second query could download the chart again. */
function planChange(
  because: string,
  main: Run,
  words: readonly string[],
  helm: HelmCommand,
  args: Args,
): Plan<Observed> {
  // The timeout applies to the hooks before, the objects, the hooks after, and a rollback.
  const action = { ...main, deadlineMs: (4 * timeoutS(args) + 120) * 1000 };
  const lookUp = helm.action(
    `look up ${args.release_name}`,
    releaseQuery(args.release_name, args.release_namespace),
  );
  const actions = [action, { ...lookUp, anyExit: true }] as const;
  const updates = args.update_repo_cache === true;
  return change(because, updates ? [updateAction(helm), ...actions] : actions, {
    imperative: true,
    after: {},
    // Other releases stay as they are.
    touches: ['kubernetes:diff *', 'kubernetes:now *', 'kubernetes:get *'],
    result(answers) {
      const [answer, after] = answers.slice(updates ? 1 : 0);
      const status = statusOf(after && parseReleaseState(after).release);
      return { ...helm.result(words, answer), status, changed: answer?.code === 0 };
    },
  });
}

function updateAction(helm: HelmCommand): Run {
  return helm.action('update the Helm repositories', sh`"$helm" repo update`);
}

function statusOf(release: Release | undefined): unknown {
  return release === undefined ? null : withSecretPlaces('status', release);
}

function sourceOf(args: Args): ChartSource {
  return {
    reference: args.chart_ref ?? '',
    version: args.chart_version || undefined,
    options: [
      ...option('--version', args.chart_version || undefined),
      ...option('--repo', args.chart_repo_url || undefined),
      ...flagIf(args.insecure_skip_tls_verify, '--insecure-skip-tls-verify'),
    ],
    needsNewIndex: args.update_repo_cache === true && !args.chart_repo_url,
  };
}

/** The engine has made all but URLs absolute. */
function localFiles({ values_files = [] }: Args): readonly string[] {
  return values_files.filter((file) => file.startsWith('/'));
}
